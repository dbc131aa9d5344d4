import org.apache.flink.configuration.Configuration;
import org.apache.flink.table.api.TableEnvironment;

/** Runs each argument as Flink SQL. */
public class Run {
    public static void main(String[] statements) throws Exception {
        Configuration config = new Configuration();
        for (String key : new String[] {"rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host"}) {
            config.setString(key, "127.0.0.1");
        }
        config.setString("parallelism.default", "2");
        config.setString("execution.checkpointing.interval", "1s");
        config.setString("restart-strategy.type", "none");
        TableEnvironment flink = TableEnvironment.create(config);
        for (String statement : statements) {
            flink.executeSql(statement).await();
        }
        System.exit(0);
    }
}

import java.util.Scanner;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.api.TableResult;
import org.apache.flink.util.CollectionUtil;

/** Runs each line of input as Flink SQL, and prints its rows on one line. */
public class Run {
    public static void main(String[] arguments) throws Exception {
        Configuration config = new Configuration();
        for (String key : new String[] {"rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host"}) {
            config.setString(key, "127.0.0.1");
        }
        config.setString("parallelism.default", "2");
        config.setString("execution.checkpointing.interval", "1s");
        config.setString("restart-strategy.type", "fixed-delay");
        config.setString("restart-strategy.fixed-delay.attempts", "30");
        TableEnvironment flink = TableEnvironment.create(config);
        for (Scanner input = new Scanner(System.in); input.hasNextLine();) {
            TableResult result = flink.executeSql(input.nextLine());
            result.await();
            System.out.println("result " + CollectionUtil.iteratorToList(result.collect()).toString().replace('\n', ' '));
        }
        System.exit(0);
    }
}

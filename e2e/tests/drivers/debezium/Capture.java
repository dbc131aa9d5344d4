import io.debezium.engine.DebeziumEngine;
import io.debezium.engine.format.Json;
import java.util.Properties;

/** Runs Debezium's engine with the NAME=VALUE arguments, and prints each event as a line; a tombstone is an empty one. */
public class Capture {
    public static void main(String[] args) {
        Properties properties = new Properties();
        for (String arg : args) {
            String[] parts = arg.split("=", 2);
            properties.setProperty(parts[0], parts[1]);
        }
        DebeziumEngine.create(Json.class).using(properties)
            .notifying(event -> System.out.println(event.value() == null ? "" : event.value()))
            .using((success, message, error) -> {
                System.err.println(message);
                System.exit(success ? 0 : 1);
            }).build().run();
    }
}

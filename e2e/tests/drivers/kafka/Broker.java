import java.io.File;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.TopicPartition;

/** Broker PROPERTIES DATA ADDRESS: a Kafka broker that executes "create|grow|trim TOPIC N" from its input, in one JVM. */
public class Broker {
	public static void main(String[] args) throws Exception {
		if (!new File(args[1], "meta.properties").exists())
			kafka.tools.StorageTool.execute(new String[] {"format", "-t", "cm9vc3QtdGVzdC1rYWZrYQ", "-c", args[0]}, System.err);
		new Thread(() -> kafka.Kafka.main(new String[] {args[0]})).start();
		// The first call also waits for the broker to start, which can exceed the default minute on a busy machine.
		Map<String, Object> settings = Map.of("bootstrap.servers", args[2], "default.api.timeout.ms", 600000);
		try (Admin admin = Admin.create(settings); Scanner in = new Scanner(System.in)) {
			while (in.hasNext()) {
				String verb = in.next(), topic = in.next();
				int n = in.nextInt();
				switch (verb) {
					case "create" -> admin.createTopics(List.of(new NewTopic(topic, n, (short) 1))).all().get();
					case "grow" -> admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(n))).all().get();
					default -> admin.deleteRecords(Map.of(new TopicPartition(topic, 0), RecordsToDelete.beforeOffset(n))).all().get();
				}
				System.out.println("done");
			}
		} catch (Exception e) {
			e.printStackTrace();
		}
		Runtime.getRuntime().halt(1);
	}
}

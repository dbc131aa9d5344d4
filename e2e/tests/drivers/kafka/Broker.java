import java.io.*;
import java.nio.file.*;
import java.util.*;
import kafka.server.*;
import org.apache.avro.Schema;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.utils.*;

/** Broker PROPERTIES DATA ADDRESS: a Kafka broker that executes "VERB NAME N" from its input, in one JVM. */
public class Broker {
	static void format(String properties, String data) {
		if (!new File(data, "meta.properties").exists())
			kafka.tools.StorageTool.execute(new String[] {"format", "-t", "cm9vc3QtdGVzdC1rYWZrYQ", "-c", properties}, System.err);
	}

	/** Writes NAME.json, which has the schema NAME.avsc, to the file NAME in Confluent's wire format. */
	static void encode(String name, int id) throws IOException {
		Schema schema = new Schema.Parser().parse(new File(name + ".avsc"));
		Decoder json = DecoderFactory.get().jsonDecoder(schema, Files.readString(Path.of(name + ".json")));
		try (var out = new DataOutputStream(new FileOutputStream(name))) {
			out.write(0);
			out.writeInt(id);
			new GenericDatumWriter<>(schema).write(new GenericDatumReader<>(schema).read(null, json),
					EncoderFactory.get().directBinaryEncoder(out, null));
		}
	}

	public static void main(String[] args) throws Exception {
		format(args[0], args[1]);
		new Thread(() -> kafka.Kafka.main(new String[] {args[0]})).start();
		// The first call also waits for the broker to start, which can exceed the default minute on a busy machine.
		Map<String, Object> settings = Map.of("bootstrap.servers", args[2], "default.api.timeout.ms", 600000);
		KafkaRaftServer second = null;
		try (Admin admin = Admin.create(settings); Scanner in = new Scanner(System.in)) {
			while (in.hasNext()) {
				String verb = in.next(), name = in.next();
				int n = in.nextInt();
				switch (verb) {
					case "create" -> admin.createTopics(List.of(new NewTopic(name, n, (short) 1))).all().get();
					case "delete" -> admin.deleteTopics(List.of(name)).all().get();
					case "grow" -> admin.createPartitions(Map.of(name, NewPartitions.increaseTo(n))).all().get();
					case "grow-on-second" ->
						admin.createPartitions(Map.of(name, NewPartitions.increaseTo(n, List.of(List.of(2))))).all().get();
					case "start" -> {
						format(name + ".properties", name);
						second = new KafkaRaftServer(KafkaConfig.fromProps(Utils.loadProps(name + ".properties")), Time.SYSTEM);
						second.startup();
					}
					case "stop" -> second.shutdown();
					case "encode" -> encode(name, n);
					case "scram-sha" -> admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion("app",
							new ScramCredentialInfo(ScramMechanism.fromMechanismName("SCRAM-SHA-" + n), 4096), name))).all().get();
					default -> admin.deleteRecords(Map.of(new TopicPartition(name, 0), RecordsToDelete.beforeOffset(n))).all().get();
				}
				System.out.println("done");
			}
		} catch (Exception e) {
			e.printStackTrace();
		}
		Runtime.getRuntime().halt(1);
	}
}

import java.util.Scanner;
import org.apache.spark.sql.SparkSession;

/** Runs each line of input as Spark SQL with Iceberg's extensions, and prints its rows, or its error with the causes, on one line. */
public class Run {
    public static void main(String[] arguments) {
        SparkSession spark = SparkSession.builder()
            .config("spark.sql.extensions", "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions")
            .config("spark.ui.enabled", "false").getOrCreate();
        spark.sparkContext().setLogLevel("OFF");
        for (Scanner input = new Scanner(System.in); input.hasNextLine();) {
            try {
                System.out.println("result " + spark.sql(input.nextLine()).collectAsList());
            } catch (Exception error) {
                StringBuilder line = new StringBuilder("failed");
                for (Throwable cause = error; cause != null; cause = cause.getCause()) line.append(' ').append(cause);
                System.out.println(line.toString().replace('\n', ' '));
            }
        }
    }
}

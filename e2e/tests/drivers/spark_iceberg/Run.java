import java.util.Scanner;
import org.apache.spark.sql.SparkSession;

/** Runs each line of input as Spark SQL with Iceberg's extensions, and prints its rows on one line. */
public class Run {
    public static void main(String[] arguments) {
        SparkSession spark = SparkSession.builder().master("local[2]")
            .config("spark.sql.extensions", "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions")
            .config("spark.ui.enabled", "false").config("spark.sql.shuffle.partitions", "2").getOrCreate();
        spark.sparkContext().setLogLevel("ERROR");
        for (Scanner input = new Scanner(System.in); input.hasNextLine();) {
            System.out.println("result " + spark.sql(input.nextLine()).collectAsList());
        }
    }
}

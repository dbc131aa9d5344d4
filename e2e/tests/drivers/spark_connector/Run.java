import org.apache.spark.sql.SparkSession;

/** Runs each argument as Spark SQL, and prints its rows and the milliseconds that it took. */
public class Run {
    public static void main(String[] statements) {
        SparkSession spark = SparkSession.builder().master("local[2]").config("spark.ui.enabled", "false").getOrCreate();
        spark.sparkContext().setLogLevel("ERROR");
        for (String statement : statements) {
            long start = System.currentTimeMillis();
            System.out.println(spark.sql(statement).collectAsList() + " " + (System.currentTimeMillis() - start));
        }
        spark.stop();
    }
}

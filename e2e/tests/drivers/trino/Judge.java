import com.fasterxml.jackson.databind.ObjectMapper;
import io.trino.spi.type.*;
import io.trino.testing.*;
import java.io.*;
import java.util.*;

/** Trino itself: for each line of its input, a query, one line of JSON with the rows, or null where it fails. */
public class Judge {
  static Object plain(Object v) {
    if (v instanceof MaterializedRow row) return plain(row.getFields());
    if (v instanceof List<?> list) return list.stream().map(Judge::plain).toList();
    if (v instanceof Map<?, ?> map) {
      Map<String, Object> all = new TreeMap<>();
      map.forEach((key, value) -> all.put(key.toString(), plain(value)));
      return all;
    }
    if (v instanceof SqlDecimal decimal) return decimal.toBigDecimal();
    if (v instanceof SqlVarbinary bytes) return HexFormat.of().formatHex(bytes.getBytes());
    return v == null || v instanceof Number || v instanceof Boolean ? v : v.toString();
  }

  public static void main(String[] args) throws Exception {
    var trino = LocalQueryRunner.create(TestingSession.testSessionBuilder().setTimeZoneKey(TimeZoneKey.UTC_KEY).build());
    for (String query : new BufferedReader(new InputStreamReader(System.in)).lines().toList()) {
      Object rows = null;
      try {
        rows = plain(trino.execute(query).getMaterializedRows());
      } catch (RuntimeException e) {
        System.err.println(query + ": " + e.getMessage());
      }
      System.out.println(new ObjectMapper().writeValueAsString(rows));
    }
    System.exit(0);
  }
}

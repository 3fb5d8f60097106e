import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import org.apache.hadoop.hbase.util.Bytes;
import org.apache.hadoop.hbase.util.Order;
import org.apache.hadoop.hbase.util.OrderedBytes;
import org.apache.hadoop.hbase.util.PositionedByteRange;
import org.apache.hadoop.hbase.util.SimplePositionedMutableByteRange;

/** Reads lines of "type[ desc]=value", and prints each in hex as OrderedBytes encodes it. */
public class OrderedParts {
  public static void main(String[] args) {
    new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))
        .lines()
        .map(line -> line.split("=", -1))
        .forEach(fields -> System.out.println(encode(fields[0], fields[1])));
  }

  private static String encode(String part, String value) {
    Order order = part.endsWith(" desc") ? Order.DESCENDING : Order.ASCENDING;
    PositionedByteRange out = new SimplePositionedMutableByteRange(1024);
    switch (part.split(" ")[0]) {
      case "text" -> OrderedBytes.encodeString(out, Bytes.toString(Bytes.fromHex(value)), order);
      case "int" -> OrderedBytes.encodeInt32(out, Integer.parseInt(value), order);
      case "long", "date" -> OrderedBytes.encodeInt64(out, Long.parseLong(value), order);
      case "double" -> OrderedBytes.encodeFloat64(out, Double.parseDouble(value), order);
      case "bytes" -> OrderedBytes.encodeBlobCopy(out, Bytes.fromHex(value), order);
      default -> throw new IllegalArgumentException(part);
    }
    return Bytes.toHex(out.getBytes(), 0, out.getPosition());
  }
}

package io.cellardb.flink;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import io.cellardb.flink.source.CellarSplit;
import io.cellardb.flink.source.EnumeratorState;
import java.io.IOException;
import org.junit.jupiter.api.Test;

/** Every member of the four records of state version 2 is still read. */
class ReleasedStateTest {
  private static final String PIN = "{'serverId':'s','tso':446710992076800001}";
  private static final String SPLIT =
      "{'id':'0','query':'q','position':%s,'range':{'start':'61','stop':'62'},'lastRow':''}"
          .formatted(PIN);

  @Test
  void readsTheStateOfASink() throws IOException {
    assertKept(
        WriterState.class,
        "{'table':'t','labelPrefix':'p','run':'j:k','lastTxnIds':{'s':7},'hashShards':['s']}");
    assertKept(
        Committable.class,
        "{'serverId':'s','address':'a','label':'p-0-1-1','txnId':'7','table':'t','run':'j:k'}");
  }

  @Test
  void readsTheStateOfASource() throws IOException {
    assertKept(CellarSplit.class, SPLIT);
    assertKept(
        EnumeratorState.class,
        "{'query':'q','pin':%s,'unassigned':[%s],'isSnapshotRead':true}".formatted(PIN, SPLIT));
  }

  private static <T> void assertKept(Class<T> type, String quoted) throws IOException {
    String stored = quoted.replace('\'', '"');
    JsonSerializer<T> serializer = new JsonSerializer<>(type);
    byte[] again = serializer.serialize(serializer.deserialize(2, stored.getBytes(UTF_8)));
    assertThat(JsonParser.parseString(new String(again, UTF_8)))
        .isEqualTo(JsonParser.parseString(stored));
  }
}

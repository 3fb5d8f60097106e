package io.cellardb.flink.table;

import io.cellardb.client.Backoff;
import io.cellardb.client.CellarException;
import io.cellardb.flink.source.JobRecovery;
import io.cellardb.flink.source.Selection;
import io.cellardb.flink.source.TableClient;
import java.io.IOException;
import java.io.Serializable;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.functions.AsyncLookupFunction;
import org.apache.flink.table.functions.FunctionContext;
import org.apache.flink.table.functions.LookupFunction;
import org.apache.flink.util.concurrent.ExecutorThreadFactory;

/** Reads the current row for a lookup join. */
public final class CellarLookup extends LookupFunction {
  private static final long serialVersionUID = 1L;

  private final Selection selection;
  private final RowDataDeserializer deserializer;
  private final Keys keys;
  private final JobRecovery recovery;

  /** Null: as often as fits the URL's {@code retry_timeout}. */
  private final Integer retriesMax;

  private transient TableClient client;

  /**
   * The position of the row key among the join's keys, and the others, which Flink leaves to us.
   */
  record Keys(int rowKeyAt, KeyForms forms, List<Condition> others) implements Serializable {}

  record Condition(RowData.FieldGetter wanted, RowData.FieldGetter found) implements Serializable {
    boolean holds(RowData keyRow, RowData row) {
      Object value = wanted.getFieldOrNull(keyRow);
      return value != null && Objects.deepEquals(value, found.getFieldOrNull(row));
    }
  }

  CellarLookup(
      Selection selection,
      RowDataDeserializer deserializer,
      Keys keys,
      Integer retriesMax,
      JobRecovery recovery) {
    this.recovery = recovery;
    this.selection = selection;
    this.deserializer = deserializer;
    this.keys = keys;
    this.retriesMax = retriesMax;
  }

  @Override
  public void open(FunctionContext context) throws IOException {
    client = new TableClient(selection);
    try {
      retrying(client::regions);
    } catch (CellarException e) {
      if (e.code().equals("FAMILY_NOT_FOUND") || e.code().equals("TABLE_NOT_FOUND")) {
        throw recovery.failure(e);
      }
      throw e;
    }
  }

  @Override
  public Collection<RowData> lookup(RowData keyRow) throws IOException {
    int at = keys.rowKeyAt();
    if (keyRow.isNullAt(at)) {
      return List.of();
    }
    List<byte[]> forms =
        keys.forms().list(keyRow, at).stream()
            .filter(key -> key.length > 0 && key.length <= Short.MAX_VALUE)
            .toList();
    return retrying(() -> client.get(forms)).stream()
        .map(deserializer::deserialize)
        .filter(row -> keys.others().stream().allMatch(other -> other.holds(keyRow, row)))
        .toList();
  }

  private <T> T retrying(Backoff.Attempt<T> attempt) throws IOException {
    if (retriesMax == null) {
      return client.retrying(attempt);
    }
    Backoff backoff = new Backoff(Duration.ofMillis(Long.MAX_VALUE));
    for (int retries = 0; ; retries++) {
      try {
        return attempt.run();
      } catch (CellarException e) {
        if (!e.isRetryable() || retries >= retriesMax) {
          throw e;
        }
        backoff.pause();
      }
    }
  }

  /** Runs several lookups at a time. */
  public static final class Async extends AsyncLookupFunction {
    private static final long serialVersionUID = 1L;
    private static final int THREADS = 16;

    private final CellarLookup lookup;
    private transient ExecutorService threads;

    Async(CellarLookup lookup) {
      this.lookup = lookup;
    }

    @Override
    public void open(FunctionContext context) throws IOException {
      lookup.open(context);
      threads = Executors.newFixedThreadPool(THREADS, new ExecutorThreadFactory("cellar-lookup"));
    }

    @Override
    public CompletableFuture<Collection<RowData>> asyncLookup(RowData keyRow) {
      return CompletableFuture.supplyAsync(
          () -> {
            try {
              return lookup.lookup(keyRow);
            } catch (IOException e) {
              throw new CompletionException(e);
            }
          },
          threads);
    }

    @Override
    public void close() {
      if (threads != null) {
        threads.shutdownNow();
      }
    }
  }
}

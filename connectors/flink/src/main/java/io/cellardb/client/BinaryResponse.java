package io.cellardb.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.http.HttpHeaders;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/**
 * The body of a response, read as it arrives. Unlike the JDK's input stream, a read has a time-out
 * and can be interrupted. One thread reads; any may close.
 */
public final class BinaryResponse implements AutoCloseable {
  /** Deliveries of the HTTP client, of some 16 KiB each, that are read ahead. */
  private static final int READ_AHEAD = 32;

  private static final int ERROR_BYTES_MAX = 1 << 16;

  /** Bytes, or without them the end of the body or its failure. */
  private record Delivery(List<ByteBuffer> buffers, Throwable failure) {}

  private final String what;
  private final Duration timeout;
  private final BlockingQueue<Delivery> deliveries = new LinkedBlockingQueue<>();
  private final Queue<ByteBuffer> buffers = new ArrayDeque<>();
  private final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();
  private HttpHeaders headers;
  private volatile boolean hasEnded;

  BinaryResponse(String what, Duration timeout) {
    this.what = what;
    this.timeout = timeout;
  }

  /** Throws the server's refusal unless the response is a binary one. */
  void begin(HttpResponse<?> response) throws IOException {
    headers = response.headers();
    String type = header("content-type").orElse("");
    if (response.statusCode() == 200 && type.equals("application/octet-stream")) {
      return;
    }
    String text = new String(readUpTo(ERROR_BYTES_MAX), UTF_8);
    throw Server.refusal(what, response.statusCode(), Server.parse(text));
  }

  public Optional<String> header(String name) {
    return headers.firstValue(name);
  }

  /** Returns the error that the server has sent within the body, as JSON. */
  public CellarException errorOf(String json) {
    return Server.refusal(what, 500, Server.parse(json));
  }

  /** Returns the whole body. */
  public byte[] readAll() throws IOException {
    Optional<Integer> length = header("content-length").map(Integer::valueOf);
    if (length.isEmpty()) {
      return readUpTo(Integer.MAX_VALUE);
    }
    byte[] body = read(length.get());
    // Closing before the end would also close the connection.
    fill();
    return body;
  }

  /** Returns the next bytes. Throws a retryable error if the body ends or stalls before. */
  public byte[] read(int length) throws IOException {
    byte[] bytes = new byte[length];
    for (int at = 0; at < length; ) {
      if (!fill()) {
        throw lost("the response has ended", null);
      }
      ByteBuffer buffer = buffers.element();
      int count = Math.min(length - at, buffer.remaining());
      buffer.get(bytes, at, count);
      at += count;
    }
    return bytes;
  }

  /** Returns whether bytes have arrived that were not read yet. */
  public boolean hasArrived() {
    Delivery next = deliveries.peek();
    return buffers.stream().anyMatch(ByteBuffer::hasRemaining)
        || (next != null && next.buffers() != null);
  }

  private byte[] readUpTo(int lengthMax) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    while (bytes.size() < lengthMax && fill()) {
      bytes.write(read(buffers.element().remaining()));
    }
    return bytes.toByteArray();
  }

  /** Waits until the first buffer has bytes. Returns false at the end of the body. */
  private boolean fill() throws IOException {
    while (buffers.isEmpty() || !buffers.element().hasRemaining()) {
      if (buffers.poll() != null) {
        continue;
      }
      Delivery next;
      try {
        next = deliveries.poll(timeout.toMillis(), TimeUnit.MILLISECONDS);
      } catch (InterruptedException e) {
        throw Backoff.interrupted();
      }
      if (next == null) {
        throw lost("no byte arrived for " + timeout.toSeconds() + " s", null);
      } else if (next.failure() != null) {
        throw lost(next.failure().toString(), next.failure());
      } else if (next.buffers() == null) {
        hasEnded = true;
        return false;
      }
      buffers.addAll(next.buffers());
      subscription.join().request(1);
    }
    return true;
  }

  private CellarException lost(String reason, Throwable cause) {
    return new CellarException(CellarException.NO_ANSWER, true, what + reason, cause);
  }

  @Override
  public void close() {
    if (!hasEnded) {
      subscription.thenAccept(Flow.Subscription::cancel);
    }
  }

  HttpResponse.BodySubscriber<Void> subscriber() {
    return new HttpResponse.BodySubscriber<>() {
      @Override
      public CompletionStage<Void> getBody() {
        return CompletableFuture.completedFuture(null);
      }

      @Override
      public void onSubscribe(Flow.Subscription value) {
        subscription.complete(value);
        value.request(READ_AHEAD);
      }

      @Override
      public void onNext(List<ByteBuffer> item) {
        deliveries.add(new Delivery(item, null));
      }

      @Override
      public void onError(Throwable failure) {
        deliveries.add(new Delivery(null, failure));
      }

      @Override
      public void onComplete() {
        deliveries.add(new Delivery(null, null));
      }
    };
  }
}

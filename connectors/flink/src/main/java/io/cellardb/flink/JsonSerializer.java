package io.cellardb.flink;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import java.io.IOException;
import org.apache.flink.annotation.Internal;
import org.apache.flink.core.io.SimpleVersionedSerializer;

/**
 * Stores a record in checkpoints as JSON. The names of its components are the stored format; those
 * that an older version lacks are read as null.
 */
@Internal
public final class JsonSerializer<T> implements SimpleVersionedSerializer<T> {
  private static final int SINK_VERSION = 2;
  private static final Gson GSON = new Gson();

  private final Class<T> type;
  private final int currentVersion;

  public JsonSerializer(Class<T> type) {
    this(type, SINK_VERSION);
  }

  public JsonSerializer(Class<T> type, int currentVersion) {
    this.currentVersion = currentVersion;
    this.type = type;
  }

  @Override
  public int getVersion() {
    return currentVersion;
  }

  @Override
  public byte[] serialize(T value) {
    return GSON.toJson(value).getBytes(UTF_8);
  }

  @Override
  public T deserialize(int version, byte[] bytes) throws IOException {
    if (version < 1 || version > currentVersion) {
      throw new IOException(
          "Cannot restore version "
              + version
              + " of "
              + type.getSimpleName()
              + ": upgrade the Cellar connector");
    }
    return GSON.fromJson(new String(bytes, UTF_8), type);
  }
}

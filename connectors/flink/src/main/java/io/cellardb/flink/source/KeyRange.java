package io.cellardb.flink.source;

import java.io.Serializable;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;

/**
 * The row keys from {@code start} up to, but without, {@code stop}; an empty stop is the table's
 * end. Keys are in lower-case hex, which has their order. Stored in checkpoints.
 */
public record KeyRange(String start, String stop) implements Serializable {
  public static final KeyRange ALL = new KeyRange("", "");

  public static KeyRange of(byte[] start, byte[] stop) {
    return new KeyRange(hex(start), hex(stop));
  }

  /** Returns the keys from {@code first} up to and with {@code last}. */
  public static KeyRange closed(byte[] first, byte[] last) {
    return new KeyRange(hex(first), hex(last) + "00");
  }

  /** Returns the keys above a key. */
  public static KeyRange above(byte[] key) {
    return new KeyRange(hex(key) + "00", "");
  }

  public static KeyRange prefix(byte[] prefix) {
    String stop = hex(prefix);
    while (stop.endsWith("ff")) {
      stop = stop.substring(0, stop.length() - 2);
    }
    byte[] next = HexFormat.of().parseHex(stop);
    if (next.length > 0) {
      next[next.length - 1]++;
    }
    return of(prefix, next);
  }

  /** Returns the same keys as ranges that are sorted, not empty and apart. */
  public static List<KeyRange> union(List<KeyRange> ranges) {
    List<KeyRange> merged = new ArrayList<>();
    for (KeyRange next : ranges.stream().sorted(Comparator.comparing(KeyRange::start)).toList()) {
      KeyRange last = merged.isEmpty() ? null : merged.get(merged.size() - 1);
      if (!next.reaches(next.start)) {
        continue;
      } else if (last == null || !(last.reaches(next.start) || last.stop.equals(next.start))) {
        merged.add(next);
      } else if (!last.stop.isEmpty() && next.reaches(last.stop)) {
        merged.set(merged.size() - 1, new KeyRange(last.start, next.stop));
      }
    }
    return merged;
  }

  /** Returns the part of each range of one list that lies in each range of the other. */
  public static List<KeyRange> intersection(List<KeyRange> some, List<KeyRange> others) {
    List<KeyRange> parts = new ArrayList<>();
    for (KeyRange a : some) {
      for (KeyRange b : others) {
        String start = a.start.compareTo(b.start) > 0 ? a.start : b.start;
        if (a.reaches(start) && b.reaches(start)) {
          parts.add(new KeyRange(start, !b.stop.isEmpty() && a.reaches(b.stop) ? b.stop : a.stop));
        }
      }
    }
    return parts;
  }

  static boolean contains(List<KeyRange> ranges, byte[] key) {
    String hex = hex(key);
    return ranges.stream().anyMatch(range -> range.start.compareTo(hex) <= 0 && range.reaches(hex));
  }

  static String hex(byte[] key) {
    return HexFormat.of().formatHex(key);
  }

  /** Returns whether the key is below the stop. */
  private boolean reaches(String key) {
    return stop.isEmpty() || key.compareTo(stop) < 0;
  }
}

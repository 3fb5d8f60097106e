package io.cellardb.flink;

import static org.apache.flink.util.Preconditions.checkArgument;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The label of an exactly-once transaction: {@code prefix-subtask-checkpoint-epoch}. The checkpoint
 * is the writer's last one plus 1, so a checkpoint holds exactly the labels up to its own id.
 */
record Label(String prefix, int subtask, long checkpoint, long epoch) {
  private static final Pattern FORMAT = Pattern.compile("(.+)-(\\d{1,9})-(\\d{1,18})-(\\d{1,18})");

  /** Throws IllegalArgumentException if the text is no such label. */
  static Label parse(String text) {
    Matcher match = FORMAT.matcher(text);
    checkArgument(match.matches(), "Cannot parse the label %s", text);
    return new Label(
        match.group(1),
        Integer.parseInt(match.group(2)),
        Long.parseLong(match.group(3)),
        Long.parseLong(match.group(4)));
  }

  @Override
  public String toString() {
    return prefix + "-" + subtask + "-" + checkpoint + "-" + epoch;
  }
}

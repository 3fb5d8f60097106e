package io.cellardb.flink.source;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.cellardb.client.CellarException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** Pages and frames are read whole or refused. {@code fuzz.sh} runs this class under Jazzer. */
public final class FramesFuzzTest {
  /** The cell r/f:q/5/Put=v, after its length. */
  private static final String CELL =
      "000000180000000f000000010001720166710000000000000005" + "0476";

  private static final byte[] PAGE = HexFormat.of().parseHex(CELL + CELL.replace("72", "73"));
  private static final byte[] FRAME =
      HexFormat.of()
          .parseHex(
              "03000000000000000901"
                  + "00000000000000070000000172"
                  + ("0000001c" + CELL).repeat(2));

  /** Writes the seeds into the folder that the first argument names. */
  public static void fuzzerInitialize(String[] args) throws IOException {
    Files.write(Path.of(args[0], "page"), PAGE);
    Files.write(Path.of(args[0], "frame"), FRAME);
  }

  /** Reads the input as a page and as a frame. Throws for any failure but a refusal. */
  public static void fuzzerTestOneInput(byte[] input) {
    for (boolean isPage : List.of(true, false)) {
      try {
        (isPage ? CellarRow.allOf(input, 1) : ChangeFrame.parse(input).rows())
            .forEach(FramesFuzzTest::readWhole);
      } catch (CellarException e) {
        if (e.isRetryable()) {
          throw new AssertionError("the same bytes would be fetched for ever", e);
        }
      }
    }
  }

  private static void readWhole(CellarRow row) {
    row.timestamp();
    for (CellarRow.Cell cell : row.cells()) {
      Objects.requireNonNull(row.value(cell.family(), cell.qualifier()));
      Objects.checkIndex(Math.max(row.key().length, cell.value().length), row.sizeBytes());
    }
  }

  @Test
  void everyChangedByteAndEveryCutIsReadOrRefused() throws CellarException {
    assertThat(CellarRow.allOf(PAGE, 1)).hasSize(2);
    assertThat(ChangeFrame.parse(FRAME).rows().get(1).value("f", "q")).containsExactly('v');
    for (byte[] seed : List.of(PAGE, FRAME)) {
      for (int i = 0; i < 256 * seed.length; i++) {
        byte[] input = seed.clone();
        input[i / 256] = (byte) i;
        fuzzerTestOneInput(input);
        fuzzerTestOneInput(Arrays.copyOf(input, i / 256 + 1));
      }
    }
  }

  @Test
  void aPageThatIsCutOffIsNotPaddedWithZeros() {
    assertThatThrownBy(() -> CellarRow.allOf(Arrays.copyOf(PAGE, PAGE.length - 1), 1))
        .hasMessageContaining("a malformed cell");
  }
}

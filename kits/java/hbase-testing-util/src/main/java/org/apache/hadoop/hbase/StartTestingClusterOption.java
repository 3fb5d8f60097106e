package org.apache.hadoop.hbase;

import java.util.List;

/** HBase 3's name for {@link StartMiniClusterOption}. */
public final class StartTestingClusterOption {
  final StartMiniClusterOption shape;

  private StartTestingClusterOption(StartMiniClusterOption shape) {
    this.shape = shape;
  }

  public static Builder builder() {
    return new Builder();
  }

  /** Collects the options. */
  public static final class Builder {
    private final StartMiniClusterOption.Builder shape = StartMiniClusterOption.builder();

    private Builder() {}

    public Builder numMasters(int value) {
      shape.numMasters(value);
      return this;
    }

    public Builder numAlwaysStandByMasters(int value) {
      shape.numAlwaysStandByMasters(value);
      return this;
    }

    public Builder numRegionServers(int value) {
      shape.numRegionServers(value);
      return this;
    }

    public Builder rsPorts(List<Integer> value) {
      shape.rsPorts(value);
      return this;
    }

    public Builder numDataNodes(int value) {
      shape.numDataNodes(value);
      return this;
    }

    public Builder dataNodeHosts(String[] value) {
      shape.dataNodeHosts(value);
      return this;
    }

    public Builder numZkServers(int value) {
      shape.numZkServers(value);
      return this;
    }

    public Builder numWorkers(int value) {
      shape.numWorkers(value);
      return this;
    }

    public Builder createRootDir(boolean value) {
      shape.createRootDir(value);
      return this;
    }

    public Builder createWALDir(boolean value) {
      shape.createWALDir(value);
      return this;
    }

    public StartTestingClusterOption build() {
      return new StartTestingClusterOption(shape.build());
    }
  }
}

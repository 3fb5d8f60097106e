import { BackupException } from '../../common/errors.ts';

/** An incremental backup cannot continue its chain. The message is the reason and then the remedy. */
export class ChainEndedException extends BackupException {
  readonly reason: string;

  constructor(reason: string, remedy: string = 'take a full backup') {
    super(`${reason}: ${remedy}`);
    this.reason = reason;
  }
}

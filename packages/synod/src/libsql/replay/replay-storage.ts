import type { StorageOptions, WriteRecorder } from '../../machine/index.ts'
import { BaseStorage } from '../../sqlite/commands/base-storage.ts'
import { totalOf } from '../../sqlite/commands/checksums/change-checksum.ts'
import { replayChange } from './change.ts'
import { ReplayConnection } from './replay-connection.ts'

/** The machine has one version, whose schema is empty. The bookmark describes that as one migration without SQL. */
const migrations = ['']
const onlyVersion = 1

/** Reads the snapshots and the recorded statements of a `libsql` machine of version 1. */
export class ReplayStorage extends BaseStorage<ReplayConnection> {
  readonly writeRecorder: WriteRecorder = {
    openDraft: () => {
      throw new Error('no transaction is made before the switch to pages')
    },
    record: () => this.apply(),
    replay: (writes, { now }) => {
      this.begin()
      replayChange(this.connection, writes, now)
    },
    rowSum: () => totalOf(this.connection.checksum),
  }
  protected readonly oldestVersion: number = onlyVersion

  constructor(options: StorageOptions) {
    super(migrations, options, (medium) => new ReplayConnection(medium.db, medium))
  }

  apply(): never {
    // The caller rolls a rejected command back.
    this.begin()
    throw new Error("this machine has no commands: use the client's `execute`, `batch` or `transaction`")
  }

  reset(): void {
    if (this.version === onlyVersion) return

    this.connection.begin()
    this.connection.createOwnTables()
    this.connection.keep()
    this.version = onlyVersion
  }
}

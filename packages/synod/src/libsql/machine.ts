import { libsqlVersions, type StorageMachine } from '../machine/index.ts'
import type { SqlState } from '../sqlite/interactive/contract.ts'
import { nodeSqlite } from '../sqlite/node-sqlite.ts'
import type { StatementOptions } from '../sqlite/pages/page-storage.ts'
import { libraryName } from '../sqlite/statements/dialect.ts'
import { loadedReplayCode, type ReplayCode } from './replay-code.ts'
import { LibsqlStorage } from './storage.ts'

/**
 * Creates the machine behind `createClient`. Its state is a SQLite database that starts empty. It has no commands,
 * because only interactive transactions change it. Its two versions are the two ways of replicating those.
 */
export function libsqlMachine(
  replayCode: () => ReplayCode = loadedReplayCode,
  statementOptions: StatementOptions = {},
): StorageMachine<SqlState, never, never> {
  // This throws if Node.js is too old.
  nodeSqlite()

  return {
    versions: [libsqlVersions.replay, libsqlVersions.pages],
    kindOf: () => 'libsql',
    library: libraryName(),
    open(options) {
      if (options.isByzantine)
        throw new TypeError(
          'synod/libsql does not work with the pbft engine, because a faulty member could write anything: use another engine',
        )
      return new LibsqlStorage(options, replayCode, statementOptions)
    },
  }
}

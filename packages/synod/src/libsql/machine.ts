import type { StorageMachine } from '../machine/index.ts'
import type { SqlState } from '../sqlite/interactive/contract.ts'
import { ReplayStorage } from '../sqlite/replay/replay-storage.ts'
import { nodeSqlite } from '../sqlite/node-sqlite.ts'
import { libraryName } from '../sqlite/statements/dialect.ts'

/**
 * Creates the machine behind `createClient`. Its state is a SQLite database that starts empty. It has no commands,
 * because only interactive transactions change it, and so it never needs a second version.
 */
export function libsqlMachine(): StorageMachine<SqlState, never, never> {
  // This throws if Node.js is too old.
  nodeSqlite()

  return {
    versions: [1],
    kindOf: () => 'libsql',
    library: libraryName(),
    open(options) {
      if (options.isByzantine)
        throw new TypeError(
          'synod/libsql does not work with the pbft engine, which needs snapshots that are identical byte for byte on ' +
            'all members: use another engine',
        )
      return new ReplayStorage(options)
    },
  }
}

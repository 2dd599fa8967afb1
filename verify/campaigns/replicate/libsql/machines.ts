import { libsqlMachine } from '../../../../packages/synod/src/libsql/machine.ts'
import { libsqlVersions } from 'synod/internal/machine'
import type { StatementOptions } from '../../../../packages/synod/src/sqlite/pages/page-storage.ts'
import * as replayCode from '../../../../packages/synod/src/sqlite/replay/index.ts'

type LibsqlMachine = ReturnType<typeof libsqlMachine>

/** Returns the machine of `createClient`. A new cluster of it replicates pages. By default, it has no threads. */
export function fullMachine(options: StatementOptions = {}): LibsqlMachine {
  return libsqlMachine(() => replayCode, options)
}

/** Returns a machine that can only replay statements, like that of release 0.3.0. */
export function replayMachine(): LibsqlMachine {
  return { ...fullMachine(), versions: [libsqlVersions.replay] }
}

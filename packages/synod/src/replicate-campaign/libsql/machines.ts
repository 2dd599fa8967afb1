import { libsqlMachine } from '../../libsql/machine.ts'
import { libsqlVersions } from '../../machine/index.ts'
import * as replayCode from '../../sqlite/replay/index.ts'

type LibsqlMachine = ReturnType<typeof libsqlMachine>

/** Returns the machine of `createClient`. A new cluster of it replicates pages. */
export function fullMachine(): LibsqlMachine {
  return libsqlMachine(() => replayCode)
}

/** Returns a machine that can only replay statements, like that of release 0.3.0. */
export function replayMachine(): LibsqlMachine {
  return { ...fullMachine(), versions: [libsqlVersions.replay] }
}

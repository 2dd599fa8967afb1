import type { SnapshotHeader } from '../../replicate/archive/objects.ts'
import type { ReplayMachine } from '../../replicate/archive/restore/replay.ts'
import { sqlite } from '../../sqlite/commands/sqlite.ts'
import { convertingMachine } from '../conversion/converting-machine.ts'

/**
 * Returns a machine that can replay an archive without the user's code, or undefined if the state is not a database.
 * The log holds the commands' SQL or pages, and the header has the migrations.
 */
export function machineForReplay({ kind, migrations }: SnapshotHeader): ReplayMachine | undefined {
  if (kind === 'libsql') return convertingMachine()
  if (kind !== 'sqlite') return undefined

  return sqlite({
    migrations,
    apply(): never {
      throw new Error("it is a command from a time without `execution: 'leader'`, which needs the machine's code")
    },
  })
}

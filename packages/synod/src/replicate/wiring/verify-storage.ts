import type { ReplicatedMachine } from '../../machine/index.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'

/** Authors of storages rely on this interval: the documentation of `StorageFiles.verify` states it. */
const verifyEveryMs = 50

/**
 * Keeps checking a storage's files for damage, a small part at a time. It does nothing unless the storage keeps its own
 * files, as SQLite does.
 */
export function verifyStorage(machine: ReplicatedMachine, member: LocalMember, signals: Signals): void {
  const hasOwnFiles = machine.stored !== undefined
  if (!hasOwnFiles) return

  // Each time the alarm rings, it checks one part as an event of the member, and sets itself again.
  const alarm = member.alarm(() => {
    member.enter(() => machine.verify())
    alarm.after(verifyEveryMs)
  })

  // The first check follows once the member has read its data directory.
  signals.opened.on(() => alarm.after(verifyEveryMs))
}

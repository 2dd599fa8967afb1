import type { ReplicatedMachine } from '../machine/index.ts'
import type { LocalMember } from './local-member.ts'
import type { Signals } from './signals.ts'

/** `StorageFiles.verify` documents this interval. */
const verifyEveryMs = 50

/**
 * Keeps checking a storage's files for damage, a small part at a time. It does nothing unless the storage keeps its own
 * files, as SQLite does.
 */
export function verifyStorage(machine: ReplicatedMachine, member: LocalMember, signals: Signals): void {
  if (machine.stored === undefined) return

  const alarm = member.alarm(() => {
    member.enter(() => machine.verify())
    alarm.after(verifyEveryMs)
  })
  signals.opened.on(() => alarm.after(verifyEveryMs))
}

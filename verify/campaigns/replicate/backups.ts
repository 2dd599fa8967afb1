import { crc32, messageOf, present, type Halt } from 'synod/internal/core'
import { MachineCode, ReplicatedMachine } from 'synod/internal/machine'
import type { WriteBackup } from '../../../packages/synod/src/replicate/backup/live-backup.ts'
import { Violation } from './guarantees.ts'

/** Keeps the members' backups in memory, in place of files. */
export class Backups {
  private readonly files = new Map<string, readonly Uint8Array[]>()

  readonly write: WriteBackup = async (file, open, _signal, approve) => {
    // A simulated storage is in memory, and needs no directory for temporary files.
    const source = await open('')
    const chunks: Uint8Array[] = []
    try {
      for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) chunks.push(chunk.slice())
    } finally {
      source.close()
    }

    await approve()
    this.files.set(file, chunks)
  }

  /** Loads a backup as a restore does, and calls `inspect` with its state. Throws a `Violation` if it cannot be loaded. */
  restore(file: string, code: ConstructorParameters<typeof MachineCode>[0], inspect: (state: unknown) => void): void {
    const chunks = present(this.files.get(file), 'the backup was written')
    const options = { directory: undefined, isByzantine: false, checksum: crc32 }
    const machine = new ReplicatedMachine({ code: new MachineCode(code), options, halt, enter: (call) => call() })

    try {
      load(machine, chunks)
      inspect(machine.state.storage.state)
    } finally {
      machine.close()
    }
  }
}

function load(machine: ReplicatedMachine, chunks: readonly Uint8Array[]): void {
  try {
    const sink = machine.install()
    for (const chunk of chunks) sink.write(chunk)

    let hasMoreWork = true
    while (hasMoreWork) hasMoreWork = sink.prepare?.() === true
    sink.finish()
  } catch (error) {
    throw new Violation('a backup restores the state that it was taken from', messageOf(error))
  }
}

function halt({ message }: Halt): never {
  throw new Error(message)
}

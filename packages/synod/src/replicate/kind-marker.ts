/**
 * An empty file in the data directory names the kind of machine that has run there. Another kind would find no state
 * that it can read, and would take the directory for a damaged one.
 *
 * @module
 */
import type { Ports } from '../core/index.ts'
import { wrongKindMessage, type MachineCode } from '../machine/index.ts'
import { HaltedAtStart } from '../runtime/index.ts'

const prefix = 'kind-'

/**
 * Throws if the directory with these file names belongs to another kind of machine. A migration from one kind to
 * another leaves two markers, and one match is enough. A directory without a marker is accepted.
 */
export function checkKind(directory: string, names: readonly string[], code: MachineCode): void {
  const own = [...code.kinds.values()]
  const found = names.filter((name) => name.startsWith(prefix)).map((name) => name.slice(prefix.length))
  if (found.length === 0 || found.some((kind) => own.includes(kind))) return

  const message = wrongKindMessage(directory, found.join(' or '), own.at(-1) ?? '')
  throw new HaltedAtStart({ code: 'incompatible', message })
}

/** Creates the marker. It becomes durable with the next snapshot, which syncs the directory before the log is cut. */
export function markKind({ disk, log }: Pick<Ports, 'disk' | 'log'>, kind: string): void {
  const error = disk.write(prefix + kind, 0, new Uint8Array())
  if (error !== undefined)
    log.warn(`cannot create the file ${prefix}${kind}: will retry at the next start`, { error: error.message })
}

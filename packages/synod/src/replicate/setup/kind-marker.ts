/**
 * Each _kind_ of state machine, such as `collections` or `sqlite`, stores its state differently. A member that is
 * started with the wrong kind would find no state that it can read, and would take its data directory for a damaged
 * one. To prevent that, an empty _marker_ file, such as `kind-sqlite`, says which kind has run in the directory.
 *
 * @module
 */
import type { Ports } from '../../core/index.ts'
import { wrongKindMessage, type MachineCode } from '../../machine/index.ts'
import { HaltedAtStart, kindMarkerPrefix as prefix, ownerOfDirectory } from '../../runtime/index.ts'

/**
 * One version of a kind has a marker of its own, which replaces that of the kind, so that release 0.3.0 stops here. It
 * would otherwise change the state's files before it notices their newer format.
 */
const versionMarker = { kind: 'libsql', version: 2, name: 'libsql-pages' }

/** Throws if the directory belongs to Synod's server. `node` is the caller's name, which might look like a server's ID. */
export function refuseServerDirectory(directory: string, node: string | undefined): void {
  const owner = ownerOfDirectory(directory)
  if (owner?.program !== 'server' || owner.member === node) return

  throw new TypeError(
    `data: ${directory} belongs to Synod's key-value server, and was not changed: choose another directory. To use ` +
      'this one, run `synod start --data-dir`, or save its keys with `synod snapshot save FILE --data-dir`',
  )
}

/**
 * Throws if the directory belongs to another kind of machine than `code`. A directory without a marker is accepted.
 *
 * A machine can change its kind from one version to the next. The code then has several kinds, and the directory may
 * have several markers. One match is enough.
 */
export function checkKind(directory: string, fileNames: readonly string[], code: MachineCode): void {
  const codeKinds = [...code.kinds.values()]
  const markers = fileNames.filter((name) => name.startsWith(prefix)).map((name) => name.slice(prefix.length))
  const markedKinds = [
    ...new Set(markers.map((marker) => (marker === versionMarker.name ? versionMarker.kind : marker))),
  ]
  if (markedKinds.length === 0 || markedKinds.some((kind) => codeKinds.includes(kind))) return

  const newestKind = codeKinds.at(-1) ?? ''
  const message = wrongKindMessage(directory, markedKinds.join(' or '), newestKind)
  throw new HaltedAtStart({ code: 'incompatible', message })
}

/**
 * Creates the marker. It needs no sync of its own. The next snapshot syncs the directory, so the marker is durable
 * before that snapshot replaces any of the log.
 */
export function markKind({ disk, log }: Pick<Ports, 'disk' | 'log'>, kind: string, version: number): void {
  const hasOwnMarker = kind === versionMarker.kind && version === versionMarker.version
  const name = prefix + (hasOwnMarker ? versionMarker.name : kind)

  const error = disk.write(name, 0, new Uint8Array())
  if (error !== undefined)
    return log.warn(`cannot create the file ${name}: will retry at the next start`, { error: error.message })

  // If this fails, both markers exist until the next start, which this release accepts.
  if (hasOwnMarker) disk.remove(prefix + kind, () => undefined)
}

/**
 * Checks whether the running code can continue from a log entry or a snapshot. Each check throws `Unsupported`.
 *
 * @module
 */
import { plainKind, wrongKindMessage } from './kinds.ts'
import type { Head } from './snapshot.ts'
import { unsupportedMessage } from './versions.ts'

/** The versions that the running code supports, and the kind of each. */
interface Supported {
  readonly versions: readonly number[]
  readonly kinds: ReadonlyMap<number, string>
}

/** The log or a snapshot needs a version or a kind of machine that this code does not have. */
export class Unsupported extends Error {
  readonly code = 'incompatible'

  constructor(version: number, versions: readonly number[], message: string = unsupportedMessage(version, versions)) {
    super(message)
  }
}

export function checkUsable(supported: Supported, { version = 0, commands, kind }: Head): void {
  checkKind(supported, 'the snapshot', version, version === 0 && commands > 0 ? plainKind : kind)
  if (supported.versions.includes(version)) return
  if (commands > 0) throw new Unsupported(version, supported.versions)
  checkNotTooOld(supported, version)
}

/** For a version that this code lacks, the version is the better explanation, unless no version has that kind. */
export function checkKind(supported: Supported, what: string, version: number, kind: string | undefined): void {
  const kinds = [...supported.kinds.values()]
  const own = supported.kinds.get(version) ?? kinds.findLast((one) => one === kind) ?? kinds.at(-1)
  if (kind === undefined || own === undefined || own === kind) return
  const message = wrongKindMessage(what, kind, own)
  const also = supported.kinds.has(version) ? '' : `. Also, ${unsupportedMessage(version, supported.versions)}`
  throw new Unsupported(version, supported.versions, message + also)
}

export function checkNotTooOld(supported: Supported, version: number): void {
  if (supported.versions.every((known) => known < version)) throw new Unsupported(version, supported.versions)
}

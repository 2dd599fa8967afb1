/**
 * The option `archive`.
 *
 * @module
 */
import {
  anObject,
  anyValue,
  aString,
  checkOptions,
  checkValue,
  messageOf,
  type Rule,
  type Rules,
} from '../../core/index.ts'
import { handlersOf } from '../../machine/index.ts'
import { readRestoreOption, type ArchiveRestore } from './restore/option.ts'
import { s3Rules, type S3Options } from './stores/s3/settings.ts'
import { parseStoreUrl } from './stores/store-url.ts'

/** Where the cluster's history is archived, and for how long. Give all members the same. */
export interface ArchiveOptions extends S3Options {
  /** `s3://BUCKET/PREFIX`, or `file:///DIRECTORY` for a directory that all members share. */
  readonly url: string
  /**
   * How far back a restore can go: a number with the unit `s`, `m`, `h` or `d`, or milliseconds. `Infinity` deletes
   * nothing. A shorter time than before takes effect only with `synod replicate archive keep`. Default: `'7d'`.
   */
  readonly keep?: string | number | undefined
  /**
   * Lets a new cluster, whose members all have empty directories, start from the archive. Without it, they refuse to
   * start if the archive has data. It has no effect on a cluster that exists, so it may stay set. `true` starts an
   * empty cluster if the archive is empty, as with a mistyped `url`. An object with a `lineage` fails instead.
   */
  readonly restore?: boolean | ArchiveRestore | undefined
}

const unitMs: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 }
/** A smaller number was probably meant as days, and would delete nearly everything. */
const keepMsMin = 1000

/** Returns NaN if the text is not a duration. */
export function keepMsOf(keep: string | number = '7d'): number {
  if (typeof keep === 'number') return keep

  const [, amount, unit = ''] = /^(\d+(?:\.\d+)?)([smhd])$/.exec(keep) ?? []
  return Number(amount) * (unitMs[unit] ?? Number.NaN)
}

const aDuration: Rule = {
  expected: "a duration of at least one second, such as '7d', '12h' or '30m'",
  accepts: (value) => (typeof value === 'string' || typeof value === 'number') && keepMsOf(value) >= keepMsMin,
}

const rules: Rules<ArchiveOptions> = { url: aString, keep: aDuration, restore: anyValue, ...s3Rules }

const keysAdvice = 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or return the keys from the function `credentials`'
const advice = { retention: 'use `keep`', accessKeyId: keysAdvice, secretAccessKey: keysAdvice }

/** Throws a `TypeError` that says what to change. */
export function checkArchiveOptions(archive: ArchiveOptions): void {
  // The usual message would quote the text, which may contain a password.
  if (typeof archive === 'string') throw new TypeError("archive must be an object, such as { url: 's3://bucket/shop' }")
  checkValue('archive', archive, anObject)

  // The usual message would quote the keys.
  if (archive.credentials !== undefined && typeof archive.credentials !== 'function')
    throw new TypeError(
      'archive.credentials must be a function, such as async () => ({ accessKeyId, secretAccessKey })',
    )

  checkOptions('archive', archive, rules, advice)
  checkUrl(archive.url)
  readRestoreOption(archive.restore)
}

/** Also throws if this kind of cluster cannot have an archive. */
export function checkArchive(archive: ArchiveOptions, machine: object, isByzantine: boolean): void {
  checkArchiveOptions(archive)

  if (isByzantine)
    throw new TypeError(
      'archive: with pbft, the member that uploads may be faulty: remove the option, and take backups instead',
    )
  const execution = handlersOf(machine)?.execution ?? 'all'
  const hasCommands = !('withoutCommands' in machine)
  if (execution === 'all' && hasCommands)
    throw new TypeError(
      "archive: the machine must come from `sqlite` or `collections`, with `commands` and without `execution: 'all'`. " +
        'Otherwise a restore would need the code of every past command: change the machine, or take backups instead',
    )
}

function checkUrl(url: string | undefined): void {
  if (url === undefined)
    throw new TypeError("archive needs `archive.url`, such as 's3://bucket/shop' or 'file:///mnt/archive'")

  try {
    parseStoreUrl(url)
  } catch (cause) {
    throw new TypeError(`archive.url: ${messageOf(cause)}`, { cause })
  }
}

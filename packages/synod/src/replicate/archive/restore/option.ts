import { anyValue, aString, checkOptions, isInstance, isPlainObject, messageOf } from '../../../core/index.ts'
import { isLineageName } from '../layout.ts'
import { parseStoreUrl } from '../stores/store-url.ts'
import { parseZonedTime } from './points.ts'

/** Says what a new cluster restores from its archive. */
export interface ArchiveRestore {
  /**
   * The URL of another archive to restore, as for a rehearsal or a staging copy. It is only read, with the same
   * credentials and S3 settings. The new cluster writes to `archive.url`, which must not have data.
   */
  readonly from?: string | undefined
  /** A name from `synod replicate archive list`. It is required if several lineages are alive. */
  readonly lineage?: string | undefined
  /** Restores the state at this time. A text needs a zone, as in `2027-01-02T13:05:00Z`. Default: the newest state. */
  readonly time?: string | Date | undefined
}

/** The option `archive.restore`, after it has been checked. */
export interface RestoreRequest {
  readonly from: string | undefined
  readonly lineage: string | undefined
  readonly time: number | undefined
}

const name = 'archive.restore'

/** Returns undefined if no restore is wanted. Throws a `TypeError` if the option is invalid. */
export function readRestoreOption(value: unknown): RestoreRequest | undefined {
  if (value === undefined || value === false) return undefined
  if (value === true) return { from: undefined, lineage: undefined, time: undefined }
  if (!isPlainObject(value))
    throw new TypeError(`${name} must be true, false, or an object with \`from\`, \`lineage\` or \`time\``)

  // A misspelled field must not turn into a restore of the newest state.
  checkOptions(name, value, { from: aString, lineage: aString, time: anyValue })
  const { from, lineage, time } = value as ArchiveRestore
  if (from !== undefined) checkSource(from)
  if (lineage !== undefined && !isLineageName(lineage))
    throw new TypeError(
      `${name}.lineage: ${JSON.stringify(lineage)} is not the name of a lineage. \`synod replicate archive list\` shows them`,
    )

  return { from, lineage, time: time === undefined ? undefined : readTime(time) }
}

function checkSource(url: string): void {
  try {
    parseStoreUrl(url)
  } catch (cause) {
    throw new TypeError(`${name}.from: ${messageOf(cause)}`, { cause })
  }
}

function readTime(time: unknown): number {
  if (typeof time === 'string') return parseZonedTime(time, `${name}.time`)
  if (isInstance(time, Date) && !Number.isNaN(time.getTime())) return time.getTime()
  throw new TypeError(`${name}.time must be a valid Date, or a text such as '2027-01-02T13:05:00Z'`)
}

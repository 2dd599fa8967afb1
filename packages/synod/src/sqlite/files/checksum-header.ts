// How a database file stores the checksum of its pages, in two fields of SQLite's header. `user_version` holds the sum.
// That is updated only after each commit, so `application_id` says whether it covers the last one.

/** The `application_id` ("Synd") if `user_version` has the sum of the last commit. */
export const sumIsCurrent = 0x53796e64
/** The `application_id` ("sYND") if `user_version` still has the sum of the commit before. */
export const sumIsPrevious = 0x73594e44

// Offsets in the header of a database file.
const userVersionOffset = 60
const applicationIdOffset = 68

/** Returns the bytes to write into the header of a closed database file, to give it this checksum. */
export function headerStamp(sum: number): { readonly offset: number; readonly bytes: Uint8Array }[] {
  const field = (value: number): Uint8Array => {
    const bytes = Buffer.alloc(4)
    bytes.writeInt32BE(value)
    return bytes
  }
  return [
    { offset: userVersionOffset, bytes: field(sum) },
    { offset: applicationIdOffset, bytes: field(sumIsCurrent) },
  ]
}

/** Returns the SQL that writes this checksum and its mark, `sumIsCurrent` or `sumIsPrevious`, into the header. */
export function headerUpdateSql(applicationId: number, sum: number): string {
  return `PRAGMA application_id = ${applicationId}; PRAGMA user_version = ${sum}`
}

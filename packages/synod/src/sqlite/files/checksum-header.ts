// SQLite has no checksums on its pages, so Synod keeps the sum of the pages' hashes in the database file's header. It
// uses the two 32-bit fields that SQLite leaves to applications: `user_version` and `application_id`.
//
// `user_version` holds the sum. Which pages a commit writes is known only afterwards, so each commit is followed by a
// second one that stores the new sum. A crash may come between the two. `application_id` therefore holds one of two
// marks, which says whether the second commit has happened.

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

/** The versions of the database's machine, by the way in which each replicates. Only the conversion reads `replay`. */
export const libsqlVersions = { replay: 1, pages: 2 } as const

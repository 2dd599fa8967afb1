/** The name of a member's SQLite database in its data directory. */
export const databaseName = 'state.sqlite'

/** One state of a database, as a connection reads it. An error of any method becomes that of the running statement. */
export interface Pages {
  /** Two states with the same ID have the same bytes. A connection keeps its cache until the ID changes. */
  readonly contentId: string
  /** It is at least 1. */
  readonly pageCount: number
  /** Fills `into`, which has the size of a page. Throws if the page is damaged. */
  read(page: number, into: Uint8Array): void
}

/** A state that one connection may change. Reads see the changes at once, but only `commit` changes `contentId`. */
export interface WritablePages extends Pages {
  /** A page beyond the end extends the database. `image` is valid only during the call. */
  write(page: number, image: Uint8Array): void
  truncate(pageCount: number): void
  commit(): void
  /** Takes back the changes since the last commit. It must not fail. */
  rollBack(): void
}

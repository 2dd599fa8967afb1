/**
 * Until an upgrade is finalized, members write only what build d088bcb2 reads and applies alike. Afterwards, it must
 * stop. It would skip an unknown operation under PBFT, and discard an unknown snapshot as damaged. It does stop, and
 * keeps its files, for a version of the machine that it lacks. The finalization is therefore encoded as such a version.
 *
 * @module
 */

/** No machine can have this kind. Build d088bcb2 prints it: "the log holds the state of a … machine". */
export const finalizedMark: { readonly version: number; readonly kind: string } = {
  version: Number.MAX_SAFE_INTEGER,
  kind: "newer Synod release's",
}

/** Precedes the head of a finalized snapshot. It is a valid head for build d088bcb2, which reads no further. */
export const barrierHead: string = JSON.stringify({
  v: 2,
  commands: 1,
  lastSession: 0,
  sessions: [],
  lastEffect: 0,
  effects: [],
  digests: { next: 1, reports: [] },
  clock: 0,
  ...finalizedMark,
})

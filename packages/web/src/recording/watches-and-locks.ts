// `WatchesAndLocks` simulates clients that watch keys and take locks, which few runs have. This file exists only to be
// imported dynamically: the bundler then gives these clients a chunk that the page loads on demand.
export { WatchesAndLocks } from 'synod/internal/lab'

// A separate module, so that the page loads these clients only for a run that has them.
export { WatchesAndLocks } from 'synod/internal/lab'

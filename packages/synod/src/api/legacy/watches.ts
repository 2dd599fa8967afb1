// Names that `synod/watches` exported in an earlier release, and that have since been renamed or retired. ../watches.ts
// re-exports them, so that existing programs keep working.

export { /** @deprecated Use `Client.watch` from `@synod/client`. */ type WatchEvent } from '../../store/watch/watch-event.ts'
export { /** @deprecated Use `Client.watch` from `@synod/client`. */ type Watch } from '../../store/watch/watch.ts'
export { /** @deprecated Use `Client.watch` from `@synod/client`. */ type WatchReader } from '../../store/watch/watch.ts'
export { /** @deprecated Use `Client.watch` from `@synod/client`. */ type WatchRequest } from '../../store/watch/watch.ts'
export { /** @deprecated Use `Client.watch` from `@synod/client`. */ Watches } from '../../store/watch/watches.ts'

// The deprecated exports of `synod/watches`. An earlier release exported each of these names, which has since been
// renamed or made internal. Removing a name would break the programs that import it, so the entry point (../watches.ts)
// re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code.

export { /** @deprecated Use `Client.watch` from `@synod/client`. */ type WatchEvent } from '../../store/watch/watch-event.ts'
export { /** @deprecated Use `Client.watch` from `@synod/client`. */ type Watch } from '../../store/watch/watch.ts'
export { /** @deprecated Use `Client.watch` from `@synod/client`. */ type WatchReader } from '../../store/watch/watch.ts'
export { /** @deprecated Use `Client.watch` from `@synod/client`. */ type WatchRequest } from '../../store/watch/watch.ts'
export { /** @deprecated Use `Client.watch` from `@synod/client`. */ Watches } from '../../store/watch/watches.ts'

import { crc32 } from 'node:zlib'
import { officialBuildBytes } from '../assets.ts'
import { Instance } from './instance.ts'
import { wasm, type WasmModule } from './web-assembly.ts'

/** A WebAssembly build of SQLite. It can be sent to another thread. */
export interface Build {
  readonly module: WasmModule
  /** Such as `3.55.0`. */
  readonly version: string
  /** Tells it from all other builds, as in `SQLite 3.55.0 (build 1a2b3c4d)`. */
  readonly name: string
}

/** Throws if the bytes are not a build of SQLite. */
export function buildOf(bytes: Uint8Array): Build {
  const module = new wasm.Module(bytes)
  const instance = new Instance(module, () => true)
  const version = instance.textAt(instance.c.sqlite3_libversion()) ?? ''

  return { module, version, name: `SQLite ${version} (build ${crc32(bytes).toString(16).padStart(8, '0')})` }
}

let official: Build | undefined

/** The build that Synod ships. */
export function officialBuild(): Build {
  official ??= buildOf(officialBuildBytes())
  return official
}

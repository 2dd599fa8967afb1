/**
 * The part of the global `WebAssembly` that the engine uses. TypeScript declares it only for browsers.
 *
 * @module
 */

/** A compiled module. It can be sent to another thread, which then need not compile it again. */
export type WasmModule = object

export interface WasmMemory {
  readonly buffer: ArrayBuffer
  /** Adds pages of 64 KiB, and detaches the previous `buffer`. Throws a `RangeError` if it cannot. */
  grow(pages: number): number
}

/** The functions that C's function pointers refer to. A pointer is an index. */
export interface WasmTable {
  /** Returns the previous length. */
  grow(count: number): number
  set(index: number, exportedFunction: unknown): void
}

interface WebAssemblyApi {
  readonly Module: {
    new (bytes: Uint8Array): WasmModule
    imports(module: WasmModule): { readonly name: string }[]
  }
  readonly Instance: new (module: WasmModule, imports: object) => { readonly exports: Record<string, unknown> }
  readonly Memory: new (pages: { readonly initial: number; readonly maximum: number }) => WasmMemory
}

export const wasm: WebAssemblyApi = Reflect.get(globalThis, 'WebAssembly')

export const wasmPageBytes = 65_536

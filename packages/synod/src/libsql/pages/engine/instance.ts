import { isError } from '../../../core/index.ts'
import { isStackOverflow } from '../../../sqlite/node-sqlite.ts'
import { outOfMemory, SqliteError, type CApi, type Pointer } from './c-api.ts'
import { pointersTo, type Callback } from './function-pointers.ts'
import { wasm, wasmPageBytes, type WasmMemory, type WasmModule } from './web-assembly.ts'

/** The build needs this much at its start, and can address no more than the maximum. */
const memoryBytes = { initial: 8 * 2 ** 20, max: 2 ** 31 }
const growthBytesMin = 2 ** 20

/**
 * The C code keeps a second stack in the memory, for its arrays and the like. The build's own has 512 KiB, and a chain of
 * 700 triggers overflows it into SQLite's global variables, without any error. V8's stack must overflow first, because
 * that throws. It has up to 4 MiB, and fills about as fast. Memory that is never touched costs nothing.
 */
const stackBytes = 16 * 2 ** 20

/** Says whether SQLite may have this many bytes in all. If not, its statement fails with SQLITE_NOMEM. */
export type MemoryCheck = (bytes: number) => boolean

/** One copy of SQLite with its own memory. It uses none of the JavaScript that comes with the build. */
export class Instance {
  readonly c: CApi
  /** Set once a call has ended in the middle of the C code. The memory may be inconsistent, so no other call follows. */
  brokenBy: unknown
  /** Counts how often SQLite has asked for the local time. */
  localTimeCalls = 0
  private readonly memory: WasmMemory
  private readonly mayUseMemory: MemoryCheck
  private bytes: Buffer
  /** The first error that a callback has thrown during the current call. */
  private failure: { readonly error: unknown } | undefined

  constructor(module: WasmModule, mayUseMemory: MemoryCheck) {
    const initial = (memoryBytes.initial + stackBytes) / wasmPageBytes
    this.memory = new wasm.Memory({ initial, maximum: memoryBytes.max / wasmPageBytes })
    this.mayUseMemory = mayUseMemory
    this.bytes = Buffer.from(this.memory.buffer)

    const imports = this.importsOf(module)
    const { exports } = new wasm.Instance(module, { env: imports, wasi_snapshot_preview1: imports })
    const c = exports as unknown as CApi
    this.c = c

    c['__wasm_call_ctors']()
    c.sqlite3_initialize()

    // The stack grows downward, from an address that is a multiple of 16.
    c['_emscripten_stack_restore']((this.allocate(stackBytes) + stackBytes) & ~15)
  }

  /** Most imports serve the build's VFS for Unix, which no connection uses. */
  private importsOf(module: WasmModule): object {
    const imports: Record<string, unknown> = {
      memory: this.memory,
      emscripten_resize_heap: (wantedBytes: number) => Number(this.growTo(wantedBytes >>> 0)),
      _localtime_js: (seconds: bigint, fields: Pointer) => this.putLocalTime(Number(seconds), fields),
      _tzset_js: () => undefined,
      // The environment is empty.
      environ_sizes_get: (count: Pointer, bytes: Pointer) => this.putInt32(count, 0) | this.putInt32(bytes, 0),
      environ_get: () => 0,
    }

    for (const { name } of wasm.Module.imports(module))
      imports[name] ??= () => {
        this.brokenBy = new Error(`SQLite has called ${name}, which Synod does not provide`)
        throw this.brokenBy
      }
    return imports
  }

  private growTo(wantedBytes: number): boolean {
    const missingBytes = wantedBytes - this.heap.length

    // Growing is slow, so this first tries to take more than is needed.
    return [Math.max(missingBytes, growthBytesMin, this.heap.length / 8), missingBytes].some((bytes) => {
      const pages = Math.ceil(bytes / wasmPageBytes)
      if (!this.mayTake(pages * wasmPageBytes)) return false

      try {
        this.memory.grow(pages)
        return true
      } catch (error) {
        if (isError(error) && error.name === 'RangeError' && !isStackOverflow(error)) return false
        throw error
      }
    })
  }

  /** Fills the fields of a `struct tm` that SQLite's modifier 'localtime' reads. */
  private putLocalTime(seconds: number, fields: Pointer): number {
    this.localTimeCalls++

    const date = new Date(seconds * 1000)
    const time = [date.getSeconds(), date.getMinutes(), date.getHours()]
    const day = [date.getDate(), date.getMonth(), date.getFullYear() - 1900]

    for (const [at, value] of [...time, ...day].entries()) this.putInt32(fields + 4 * at, value)
    return 0
  }

  // Calls in both directions

  /** Must surround all calls of `c`. It throws the error of a callback, even if SQLite has gone on without a word. */
  call<Result>(work: () => Result): Result {
    if (this.brokenBy !== undefined)
      throw new Error('this instance of SQLite has failed earlier, and must be replaced', { cause: this.brokenBy })

    try {
      const result = work()
      if (this.failure !== undefined) throw this.failure.error
      return result
    } catch (error) {
      this.noteError(error)
      throw this.failure === undefined ? error : this.failure.error
    } finally {
      this.failure = undefined
    }
  }

  /** Marks the instance as broken if this error may have unwound the C code. */
  noteError(error: unknown): void {
    // `instanceof` would miss a trap where the code runs in a context of its own, as under Jest.
    const isTrap = isError(error) && error.name === 'RuntimeError'
    if (isTrap || isStackOverflow(error)) this.brokenBy ??= error
  }

  /** Whether a callback has thrown during the current call. */
  get hasCallbackFailed(): boolean {
    return this.failure !== undefined
  }

  /**
   * Returns a function pointer for each callback. One that throws returns a code, so that the C code can clean up. That is
   * `failureCode`, unless the error has its own.
   */
  addCallbacks(callbacks: readonly Callback[], failureCode: number): Pointer[] {
    const guarded = callbacks.map(({ run, ...signature }): Callback => ({
      ...signature,
      run: (first = 0, second = 0, third = 0, fourth = 0, fifth = 0, sixth = 0) => {
        try {
          return run(first, second, third, fourth, fifth, sixth)
        } catch (error) {
          this.failure ??= { error }
          return error instanceof SqliteError ? error.errcode : failureCode
        }
      },
    }))
    return pointersTo(this.c['__indirect_function_table'], guarded)
  }

  // The memory

  /** It is valid until the next call of `c`, which may grow the memory. */
  get heap(): Buffer {
    if (this.bytes.length === 0) this.bytes = Buffer.from(this.memory.buffer)
    return this.bytes
  }

  /** The size of the memory without the stack, little of which is ever touched. */
  get usedBytes(): number {
    return this.heap.length - stackBytes
  }

  /** Whether SQLite may have this much more memory, or a copy of this size may be made of its values. */
  mayTake(bytes: number): boolean {
    return this.mayUseMemory(this.usedBytes + bytes)
  }

  /** Returns a part of `heap`. */
  bytesAt(start: Pointer, length: number): Uint8Array {
    return new Uint8Array(this.heap.buffer, start, length)
  }

  /** Reads a text that ends with a zero byte. */
  textAt(start: Pointer): string | null {
    const { heap } = this
    return start === 0 ? null : heap.toString('utf8', start, heap.indexOf(0, start))
  }

  /** Returns 0, which is the code for success. */
  putInt32(address: Pointer, value: number): 0 {
    this.heap.writeInt32LE(value, address)
    return 0
  }

  /** Likewise. The value must not be negative. */
  putInt64(address: Pointer, value: number): 0 {
    this.putInt32(address, value | 0)
    return this.putInt32(address + 4, Math.floor(value / 2 ** 32))
  }

  allocate(bytes: number): Pointer {
    // A larger number would be cut to 32 bits.
    const start = bytes < memoryBytes.max ? this.c.sqlite3_malloc(bytes) : 0
    if (start === 0) throw outOfMemory()
    return start
  }

  /** Copies a text or a blob of this many bytes into a new allocation, and adds a zero byte. */
  copyIn(value: string | Uint8Array, bytes: number = Buffer.byteLength(value)): Pointer {
    const start = this.allocate(bytes + 1)
    const { heap } = this

    if (typeof value === 'string') heap.write(value, start, bytes)
    else heap.set(value, start)
    heap[start + bytes] = 0
    return start
  }

  /** Passes a copy of the text to `use`, and frees that afterward. */
  withText<Result>(text: string, use: (start: Pointer) => Result): Result {
    const start = this.copyIn(text)
    const free = (): void => this.c.sqlite3_free(start)
    return this.thenCleanUp(() => use(start), free)
  }

  /** Like `finally`, but without `cleanUp` if the instance has broken. */
  thenCleanUp<Result>(work: () => Result, cleanUp: () => void): Result {
    try {
      return work()
    } catch (error) {
      this.noteError(error)
      throw error
    } finally {
      if (this.brokenBy === undefined) cleanUp()
    }
  }
}

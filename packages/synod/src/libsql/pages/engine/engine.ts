import { assert } from '../../../core/index.ts'
import type { Pointer } from './c-api.ts'
import { Connection, type ConnectionHost } from './connection.ts'
import { pointerToExport, type Callback } from './function-pointers.ts'
import { Instance } from './instance.ts'
import type { Pages } from './pages.ts'
import type { TemporaryFile } from './scratch-file.ts'
import { Vfs, type Inputs } from './vfs.ts'
import type { WasmModule } from './web-assembly.ts'

export interface EngineOptions {
  /** The file `sqlite3.wasm` of `@sqlite.org/sqlite-wasm`. */
  readonly module: WasmModule
  /** For all connections together. It is at most 2 GiB in any case. */
  readonly memoryBytesMax: number
  readonly createTemporaryFile: () => TemporaryFile
}

/** `count(*)` reads a whole table in one instruction, so `mustStop` is also asked after this many reads. */
const readsPerQuestion = 64
/** SQLITE_DENY. It also makes the progress handler stop its statement. */
const refusal = 1

/** SQLite for one thread. It runs one statement at a time, on any of its connections. README.md explains it. */
export class Engine {
  /**
   * Asked again and again while SQLite works, but not inside a function or a sort. If it returns true, the statement
   * fails with SQLITE_INTERRUPT. If that statement writes, SQLite rolls back its whole transaction.
   */
  mustStop: (() => boolean) | undefined
  private readonly host: ConnectionHost
  /** The connection for which SQLite is working. */
  private active: Connection | undefined
  private reads = 0

  constructor({ module, memoryBytesMax, createTemporaryFile }: EngineOptions) {
    const instance = new Instance(module, memoryBytesMax)
    const { c } = instance

    const vfs = new Vfs(instance, createTemporaryFile)
    vfs.beforeRead = () => this.interruptIfDue()

    const [progressHandler = 0, authorizer = 0] = instance.addCallbacks(this.callbacksFor(instance), refusal)
    this.host = {
      instance,
      vfs,
      progressHandler,
      authorizer,
      free: pointerToExport(c['__indirect_function_table'], c.sqlite3_free),
      results: instance.allocate(8),
      callFor: (connection, work) => this.callFor(connection, work),
    }
  }

  /** Returns the progress handler and the authorizer. */
  private callbacksFor(instance: Instance): Callback[] {
    const text = (start: Pointer): string | null => instance.textAt(start)
    const authorize: Callback['run'] = (_, action, first, second, database, source) =>
      this.active?.authorizer?.(action, text(first), text(second), text(database), text(source)) ?? refusal

    return [
      { parameters: 'i', run: () => Number(this.mustStop?.() === true) },
      { parameters: 'iiiiii', run: authorize },
    ]
  }

  /** False after a trap or a stack overflow. All connections have then lost their transactions, and only `close` works. */
  get isSound(): boolean {
    return this.host.instance.brokenBy === undefined
  }

  /** `cacheBytes` limits SQLite's cache of pages for this connection. */
  connect(pages: Pages, cacheBytes: number): Connection {
    return new Connection(this.host, pages, cacheBytes)
  }

  /** Fixes the time and restarts the random numbers, for the statements that follow. */
  useInputs(inputs: Inputs | undefined): void {
    const { instance, vfs } = this.host
    instance.call(() => vfs.useInputs(inputs))
  }

  /** Rolls back all open transactions, and deletes the temporary files. The garbage collector frees the rest. */
  close(): void {
    const { instance, vfs } = this.host
    instance.brokenBy ??= new Error('it was closed')
    vfs.closeFiles()
  }

  private callFor<Result>(connection: Connection, work: () => Result): Result {
    assert(this.active === undefined, 'no callback uses a connection')

    this.active = connection
    try {
      return this.host.instance.call(work)
    } finally {
      this.active = undefined
    }
  }

  private interruptIfDue(): void {
    if (++this.reads < readsPerQuestion) return
    this.reads = 0

    if (this.active !== undefined && this.mustStop?.() === true) this.host.instance.c.sqlite3_interrupt(this.active.db)
  }
}

import { assert, present } from '../../../core/index.ts'
import { resultCode, verdict, type Pointer } from './c-api.ts'
import { Connection, type ConnectionHost, type ConnectionOptions } from './connection.ts'
import type { Disk } from './disk.ts'
import { pointerToExport, type Callback } from './function-pointers.ts'
import { Instance, type MemoryCheck } from './instance.ts'
import type { Pages } from './pages.ts'
import type { TemporaryFile } from './scratch-file.ts'
import { StopCheck } from './stop-check.ts'
import { Vfs, type Inputs } from './vfs.ts'
import type { WasmModule } from './web-assembly.ts'

export interface EngineOptions {
  /** That of a [build](build.ts). */
  readonly module: WasmModule
  /** Limits the memory of all connections together. It is at most 2 GiB in any case. */
  readonly mayUseMemory: MemoryCheck
  /** `isJournal` is true if the file serves to roll a write back. */
  readonly createTemporaryFile: (isJournal: boolean) => TemporaryFile
  /** Needed for `connectToFile`. SQL can then open any file too. */
  readonly disk?: Disk
}

/** SQLite for one thread. It runs one statement at a time, on any of its connections. README.md explains it. */
export class Engine {
  private readonly host: ConnectionHost
  /** The connection for which SQLite is working. */
  private active: Connection | undefined

  constructor({ module, mayUseMemory, createTemporaryFile, disk }: EngineOptions) {
    const instance = new Instance(module, mayUseMemory)
    const { c } = instance

    const vfs = new Vfs(instance, createTemporaryFile, disk)
    const stopCheck = new StopCheck(c)
    vfs.beforeRead = () => stopCheck.checkBeforeRead()

    const callbacks = instance.addCallbacks(this.callbacksFor(instance), verdict.deny)
    const [progressHandler = 0, authorizer = 0, changes = 0, totalChanges = 0] = callbacks
    this.host = {
      instance,
      vfs,
      stopCheck,
      progressHandler,
      authorizer,
      functions: { changes, total_changes: totalChanges },
      free: pointerToExport(c['__indirect_function_table'], c.sqlite3_free),
      results: instance.allocate(8),
      callFor: (connection, work) => this.callFor(connection, work),
    }
  }

  /** Returns the progress handler, the authorizer, and the functions `changes` and `total_changes`. */
  private callbacksFor(instance: Instance): Callback[] {
    const text = (start: Pointer): string | null => instance.textAt(start)
    const authorize: Callback['run'] = (_, action, first, second, database, source) =>
      this.active?.authorizer?.(action, text(first), text(second), text(database), text(source)) ?? verdict.deny

    const onProgress = (): number => {
      this.host.stopCheck.check()
      return resultCode.ok
    }

    const counterFunction = (counter: 'changes' | 'totalChanges'): Callback => ({
      parameters: 'iii',
      isVoid: true,
      run: (context) => {
        instance.c.sqlite3_result_int64(context, present(this.active, 'a statement is running').counters[counter])
        return resultCode.ok
      },
    })

    return [
      { parameters: 'i', run: onProgress },
      { parameters: 'iiiiii', run: authorize },
      counterFunction('changes'),
      counterFunction('totalChanges'),
    ]
  }

  /** False after a trap or a stack overflow. The engine has then closed itself. */
  get isSound(): boolean {
    return this.host.instance.brokenBy === undefined
  }

  /**
   * Sets a function that is called again and again while a prepared statement runs, but not inside one of SQL's functions
   * or a sort. Once it returns true, the statement fails with SQLITE_INTERRUPT. If that statement writes, its whole
   * transaction is rolled back.
   */
  stopWhen(mustStop: (() => boolean) | undefined): void {
    this.host.stopCheck.mustStop = mustStop
  }

  /** How much memory SQLite has taken. It never shrinks. */
  get memoryBytes(): number {
    return this.host.instance.usedBytes
  }

  /** Counts how often a statement has used the time zone of this process. */
  get localTimeCalls(): number {
    return this.host.instance.localTimeCalls
  }

  connect(pages: Pages, options: ConnectionOptions): Connection {
    return new Connection(this.host, pages, options)
  }

  /** Opens or creates an ordinary database on the engine's `Disk`. SQLite recovers its journal or its WAL. */
  connectToFile(options: Required<ConnectionOptions>): Connection {
    return new Connection(this.host, undefined, options)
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
      if (!this.isSound) this.close()
    }
  }
}

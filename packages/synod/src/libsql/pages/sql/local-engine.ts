import type { Connection } from '../engine/connection.ts'
import { Engine } from '../engine/engine.ts'
import type { MemoryCheck } from '../engine/instance.ts'
import type { Pages } from '../engine/pages.ts'
import type { WasmModule } from '../engine/web-assembly.ts'
import { pageReaderOf, type PagePlaces } from '../file/database-file.ts'
import { emptyDatabase } from '../file/page.ts'
import { TemporarySpace } from '../file/temporary-space.ts'
import type { PageReader } from '../frames/page-reader.ts'
import type { Reading } from '../frames/view.ts'
import type { Connector } from './database.ts'
import { LocalDatabase } from './local-database.ts'

/** Each connection's own cache of pages. */
const cacheBytes = 32 * 2 ** 20
/** The cache of checked pages, which all connections of a thread share, has 8 MiB. */
const cacheSlots = 2048

const emptyPages: Pages = { contentId: 'empty', pageCount: 1, read: (_page, into) => into.set(emptyDatabase()) }

interface EngineLimits {
  readonly mayUseMemory: MemoryCheck
  /** False in a simulation, whose course must not depend on the real volume. */
  readonly keepsReserve: boolean
}

/** SQLite on the current thread, for one database. */
export class LocalEngine implements Connector {
  readonly reader: PageReader
  private readonly module: WasmModule
  private readonly path: string
  private readonly mayUseMemory: MemoryCheck
  private readonly space: TemporarySpace
  /** Undefined until the first connection. */
  private engine: Engine | undefined

  constructor(module: WasmModule, places: PagePlaces, { mayUseMemory, keepsReserve }: EngineLimits) {
    this.module = module
    this.path = places.path
    this.mayUseMemory = mayUseMemory
    this.space = new TemporarySpace(places.path, keepsReserve)
    this.reader = pageReaderOf(places, cacheSlots)
  }

  /** An engine that a stack overflow has made unusable is replaced. Its connections are closed then. */
  get current(): Engine {
    const { module, mayUseMemory, space } = this
    if (this.engine?.isSound !== true)
      this.engine = new Engine({
        module,
        mayUseMemory,
        createTemporaryFile: (isJournal) => space.createFile(isJournal),
      })
    return this.engine
  }

  connect(reading: Reading): LocalDatabase {
    const { current: engine, reader, path, space } = this
    return new LocalDatabase(engine, engine.connect(reader.pagesOf(reading), { cacheBytes, path }), reader, space)
  }

  /** Opens a connection to an empty database, which can have only temporary tables. */
  connectToNothing(): Connection {
    return this.current.connect(emptyPages, { cacheBytes })
  }

  close(): void {
    this.engine?.close()
  }
}

import { describe, expect, test, vi } from 'vitest'
import { mebibyte, rowsOf, TestDatabase, withNumbers } from '../../../../test/fixtures/libsql/engine.ts'
import { pageBytes } from '../file/page.ts'

const interrupted = expect.objectContaining({ errcode: 9 })
const endlessQuery = `${withNumbers(-1)} SELECT count(*) FROM numbers`

/** Returns a database whose table `items` has this many rows, each with a text of 1,000 bytes. */
function withItems(count: number, options?: ConstructorParameters<typeof TestDatabase>[0]): TestDatabase {
  const database = new TestDatabase({ segmentLength: 256, ...options })
  database.exec(`CREATE TABLE items (id INTEGER PRIMARY KEY, text TEXT);
    ${withNumbers(count)} INSERT INTO items SELECT n, format('%1000d', n) FROM numbers`)
  database.store.checkpoint()
  return database
}

function noSpace(): never {
  throw new Error('no space left')
}

function isInterrupted(run: () => unknown): boolean {
  try {
    run()
    return false
  } catch (error) {
    expect(error).toEqual(interrupted)
    return true
  }
}

describe('states', () => {
  test('one connection reads the applied state and a pending one in turn', () => {
    const database = withItems(1)
    const { applied } = database.store.frames
    database.exec('DELETE FROM items')

    const counts = [applied, undefined, applied].map((view) => database.query('SELECT count(*) FROM items', [], view))

    expect(counts.flat(2)).toEqual([1n, 0n, 1n])
  })

  test('a connection keeps its cache while the state is the same, and after its own commit', () => {
    const database = withItems(100)
    const readAll = 'SELECT sum(length(text)) FROM items'
    database.value(readAll)
    database.exec(`INSERT INTO items VALUES (0, ''); ${readAll}`)
    const read = vi.spyOn(database.store.reader, 'read')

    database.query(readAll, [], database.store.frames.applied)
    database.exec(readAll)

    expect(read).not.toHaveBeenCalled()
  })

  test('the writer forgets a commit that was never linked, although the next one gets the same frames', () => {
    const database = withItems(1)
    const { store, writer } = database
    writer.show(store.beginWriting())
    writer.exec("UPDATE items SET text = 'dropped'")
    store.frames.endWriting(undefined)

    store.write((pages) => {
      database.reader.show(pages)
      database.reader.exec("UPDATE items SET text = 'linked'")
    })

    expect(database.change(() => rowsOf(writer, 'SELECT text FROM items'))).toEqual([['linked']])
  })

  test('a write to a view fails, and leaves no trace in the cache', () => {
    const database = withItems(1)

    expect(() => database.query('DELETE FROM items')).toThrow('readonly')

    expect(database.value('SELECT count(*) FROM items')).toBe(1n)
  })

  test('a connection cannot move to another state while it reads', () => {
    const database = withItems(1)
    database.query('BEGIN')
    expect(database.reader.isReading).toBe(false)
    database.query('SELECT 1 FROM items')

    expect(() => database.query('SELECT 1')).toThrow('does not mix the pages of two states')
  })

  test('a commit does not have the first page unless that has really changed', () => {
    const { store, writer } = withItems(1)
    const pages = store.beginWriting()
    writer.show(pages)

    writer.exec('UPDATE items SET text = upper(text) || 1')

    expect(pages.finish()?.pages).not.toContain(1)
  })

  test('VACUUM cannot change the page size', () => {
    const database = withItems(1)

    expect(() => database.exec('PRAGMA page_size = 8192; VACUUM')).toThrow('the page size must stay 4096')

    expect(database.store.frames.pending).toEqual([])
  })

  test('a connection opens although SQLite cannot read the schema', () => {
    const { store, writer } = withItems(1)
    store.write((pages) => {
      writer.show(pages)
      writer.exec("PRAGMA writable_schema = ON; UPDATE sqlite_master SET sql = 'CREATE TABLE items ('")
    })
    store.checkpoint()

    const reopened = new TestDatabase({ content: store.database.bytes })

    expect(() => reopened.query('SELECT * FROM items')).toThrow('malformed database schema')
  })
})

describe('statements', () => {
  test('one that is prepared gets the columns of a new schema', () => {
    const database = withItems(1)

    const row = database.change((writer) => {
      const statement = writer.prepare('SELECT * FROM items')
      writer.exec('ALTER TABLE items DROP text; ALTER TABLE items ADD size INT DEFAULT 7; ALTER TABLE items ADD other')

      const rows: unknown[] = []
      statement.run([], (found) => rows.push(found))
      return [statement.columns, statement.columnTypes, ...rows]
    })

    expect(row).toEqual([
      ['id', 'size', 'other'],
      ['INTEGER', 'INT', ''],
      [1n, 7n, null],
    ])
  })

  test('one whose caller refuses a row ends its read, and can run again', () => {
    const database = withItems(3)

    database.change((writer) => {
      const statement = writer.prepare('SELECT id FROM items WHERE id > ?')
      expect(() => statement.run([0n], noSpace)).toThrow('no space left')
      expect(writer.isReading).toBe(false)

      const rows: unknown[] = []
      statement.run([2n], (row) => rows.push(row))
      expect(rows).toEqual([[3n]])
    })
  })

  test('the text behind the first one is returned', () => {
    expect(new TestDatabase().reader.prepare("SELECT 'é'; SELECT 'ü'").rest).toBe(" SELECT 'ü'")
  })

  test('an integer of more than 64 bits is refused', () => {
    expect(() => new TestDatabase().value('SELECT ?', [2n ** 63n])).toThrow('parameter 1 does not fit')
  })

  test('a value beyond the limit is refused', () => {
    const database = new TestDatabase()
    database.reader.limit('valueBytes', 1000)

    expect(() => database.value('SELECT zeroblob(1001)')).toThrow('too big')
    expect(() => database.value('SELECT ?', ['x'.repeat(1001)])).toThrow('too big')
  })

  test('the counters are those of the connection, and the last rowid can be set', () => {
    const { writer } = withItems(3)
    expect(writer.counters.get()).toEqual({ lastInsertRowid: 3n, changes: 3n, totalChanges: 3n })

    writer.counters.set({ ...writer.counters.get(), lastInsertRowid: 2n ** 60n })

    expect(rowsOf(writer, 'SELECT last_insert_rowid()')).toEqual([[2n ** 60n]])
  })

  test('an authorizer decides for its own connection, and one that throws refuses', () => {
    const database = withItems(1)
    const columns: unknown[] = []
    database.reader.setAuthorizer((_action, table, column) => {
      if (column === 'text') throw new Error('not this column')
      if (table === 'items') columns.push(column)
      return 0
    })

    database.query('SELECT id FROM items')
    database.exec('SELECT text FROM items')

    expect(columns).toContain('id')
    expect(() => database.query('SELECT text FROM items')).toThrow('not this column')
  })

  test.each(['sqlite_dbpage', 'sqlite_stmt', "bytecode('SELECT 1')", "tables_used('SELECT 1')"])(
    'none can read %s',
    (table) => {
      const database = new TestDatabase()
      const create = `CREATE VIRTUAL TABLE temp.copy USING ${table}`

      expect(() => database.query(`SELECT * FROM ${table}`)).toThrow('no such table')
      expect(() => database.exec(create)).toThrow('no such module')
    },
  )

  test.each(["ATTACH 'other' AS other", "ATTACH 'file:other?vfs=unix' AS other", "VACUUM INTO 'other'"])(
    '%s reaches no file',
    (sql) => {
      const database = new TestDatabase()

      expect(() => database.exec(sql)).toThrow(/unable to open database|no such vfs/)
      expect(database.engine.isSound).toBe(true)
    },
  )
})

describe('inputs', () => {
  const select = "SELECT datetime('now'), current_date, unixepoch('subsec'), random(), hex(randomblob(20))"
  const now = Date.UTC(2020, 1, 29, 1, 2, 3, 500)

  test('the same ones give the same time and random numbers, in any engine', () => {
    const [first, repeated, other] = ['a', 'a', 'b'].map((seed) => {
      const database = new TestDatabase()
      database.query('SELECT random()')
      database.engine.useInputs({ now, seed: () => seed })
      return database.query(select)[0]
    })

    expect(first?.slice(0, 3)).toEqual(['2020-02-29 01:02:03', '2020-02-29', now / 1000])
    expect(repeated).toEqual(first)
    expect(other?.slice(3)).not.toEqual(first?.slice(3))
  })

  test('without them, the time is real, and the numbers do not follow from the last seed', () => {
    const [first, second] = [1, 2].map(() => {
      const database = new TestDatabase()
      database.engine.useInputs({ now, seed: () => 'a' })
      database.query(select)
      database.engine.useInputs(undefined)
      return database.query("SELECT unixepoch('subsec'), random()")[0]
    })

    expect(first?.[0]).toBeGreaterThan(Date.UTC(2024, 0) / 1000)
    expect(first?.[1]).not.toBe(second?.[1])
  })
})

describe('stopping', () => {
  test('an endless query ends, and the next one works', () => {
    const database = new TestDatabase()
    let questions = 0
    database.engine.stopWhen(() => ++questions > 10)

    expect(() => database.query(endlessQuery)).toThrow(interrupted)

    database.engine.stopWhen(undefined)
    expect(database.value('SELECT 1')).toBe(1n)
  })

  test('a count ends between two pages, although it is one instruction', () => {
    const database = withItems(2000)
    database.value('SELECT 1 FROM items LIMIT 1')
    database.engine.stopWhen(() => true)

    expect(() => database.query('SELECT count(*) FROM items')).toThrow(interrupted)
  })

  test('an integrity check reads no further once it is stopped', () => {
    const database = withItems(20_000)
    database.value('SELECT 1 FROM items LIMIT 1')
    const read = vi.spyOn(database.store.reader, 'read')
    database.engine.stopWhen(() => true)

    expect(() => database.query('PRAGMA quick_check')).toThrow(interrupted)

    expect(read.mock.calls.length).toBeLessThan(100)
  })

  test.each(['', 'BEGIN'])('a write has either failed or taken effect, wherever it is stopped, after "%s"', (begin) => {
    const database = withItems(300)
    database.exec('CREATE TABLE copies (id)')
    database.engine.stopWhen(() => true)

    // One of these lengths makes SQLite call the progress handler just as the statement ends.
    const outcomes = Array.from({ length: 300 }, (_, count) =>
      database.change((writer) => {
        writer.exec(`DELETE FROM copies; ${begin}`)
        const hasFailed = isInterrupted(() =>
          rowsOf(writer, `INSERT INTO copies SELECT id FROM items LIMIT ${count + 1}`),
        )
        const isEmpty = rowsOf(writer, 'SELECT 1 FROM copies LIMIT 1').length === 0

        if (writer.isTransaction) writer.exec('COMMIT')
        return hasFailed === isEmpty ? `failed: ${hasFailed}` : `wrong with ${count + 1} rows`
      }),
    )

    expect(new Set(outcomes)).toEqual(new Set(['failed: false', 'failed: true']))
  })

  test('a query leaves its transaction usable, even if R*Tree has a blob open', () => {
    const database = withItems(2000)
    database.exec('CREATE VIRTUAL TABLE boxes USING rtree (id, low, high)')

    database.change((writer) => {
      writer.exec('BEGIN; INSERT INTO boxes VALUES (1, 2, 3)')
      database.engine.stopWhen(() => true)
      expect(() => rowsOf(writer, 'SELECT count(*) FROM items')).toThrow(interrupted)
      rowsOf(writer, 'COMMIT')
    })

    expect(database.query('SELECT id FROM boxes')).toEqual([[1n]])
  })

  test('nothing is stopped while SQLite loads the schema for a statement', () => {
    const database = new TestDatabase()
    const statement = database.change((writer) => writer.prepare('SELECT 1 FROM sqlite_master LIMIT 1'))
    database.store.write((pages) => {
      database.reader.show(pages)
      database.reader.exec(Array.from({ length: 300 }, (_, at) => `CREATE TABLE t${at} (id)`).join(';'))
    })
    database.engine.stopWhen(() => true)

    expect(() => database.change(() => statement.run([]))).not.toThrow()
  })

  test('a write that has outgrown the cache is rolled back with its whole transaction', () => {
    const database = withItems(1, { cacheBytes: 10 * pageBytes })
    let questions = 0

    database.change((writer) => {
      writer.exec('BEGIN; DELETE FROM items')
      database.engine.stopWhen(() => ++questions > 20)
      const insert = `${withNumbers(-1)} INSERT INTO items SELECT n, zeroblob(1000) FROM numbers`

      expect(() => rowsOf(writer, insert)).toThrow(interrupted)
      expect(writer.isTransaction).toBe(false)
    })

    expect(database.store.frames.pending).toEqual([])
  })
})

describe('limits', () => {
  const largeSort = `${withNumbers(40_000)}
    SELECT sum(length(text)) FROM (SELECT format('%1000d', n * 7919 % 40000) AS text FROM numbers ORDER BY 1 LIMIT -1 OFFSET 1)`

  test('a statement that needs too much memory fails alone', () => {
    const database = new TestDatabase({ memoryBytesMax: 16 * mebibyte })
    const noMemory = expect.objectContaining({ errcode: 7 })

    expect(() => database.value('SELECT length(randomblob(20e6))')).toThrow(noMemory)
    expect(() => database.value('SELECT zeroblob(20e6)')).toThrow(noMemory)
    expect(() => database.value('SELECT ?', [new Uint8Array(20e6)])).toThrow(noMemory)

    expect(database.value('SELECT length(randomblob(8e6))')).toBe(8_000_000n)
  })

  test('parameters and closed statements take no memory', () => {
    const { reader } = new TestDatabase({ memoryBytesMax: 16 * mebibyte })
    const text = 'x'.repeat(mebibyte)

    const runAll = (): void => {
      for (let count = 0; count < 30; count++) reader.prepare('SELECT length(?)').run([text])
      for (let count = 0; count < 30; count++) reader.prepare(`SELECT '${text}'`).close()
    }

    expect(runAll).not.toThrow()
  })

  test('a sort of more than the memory uses temporary files, and deletes them', () => {
    const database = new TestDatabase({ memoryBytesMax: 24 * mebibyte })

    expect(database.value(largeSort)).toBe(39_999_000n)

    expect(database.temporaryFiles).not.toEqual([])
    expect(database.temporaryFiles.filter(({ isClosed }) => !isClosed)).toEqual([])
  })

  test('a sort fails if the disk changes its temporary file', () => {
    const database = new TestDatabase()
    database.temporaryFileCreated = (file) => (file.beforeRead = (start) => file.flipBit(start + 500))

    expect(() => database.value(largeSort)).toThrow('a temporary file does not match its checksum')
  })

  test('a large statement that fails is undone, and the rest of its transaction stays', () => {
    const database = withItems(10_000)

    database.change((writer) => {
      writer.exec("BEGIN; UPDATE items SET text = 'first' WHERE id = 1")
      const update = "UPDATE items SET text = text || 'x', id = iif(id = 10000, 1, id)"
      expect(() => writer.exec(update)).toThrow('UNIQUE')
      writer.exec('COMMIT')
    })

    expect(database.query('SELECT id, text FROM items WHERE length(text) <> 1000')).toEqual([[1n, 'first']])
    expect(database.temporaryFiles).not.toEqual([])
  })

  test('the rollback of a large transaction writes no page, and leaves nothing', () => {
    const database = withItems(10_000)
    const selectChanged = "SELECT count(*) FROM items WHERE text LIKE 'x%'"

    const [writes, count] = database.change((writer) => {
      writer.exec("BEGIN; CREATE TABLE other (v); UPDATE items SET text = replace(text, ' ', 'x')")
      const write = vi.spyOn(database.store.reader.images, 'write')
      writer.rollBack()
      return [write.mock.calls.length, rowsOf(writer, selectChanged)]
    })

    expect([writes, count]).toEqual([0, [[0n]]])
    database.exec("CREATE TABLE other (v); UPDATE items SET text = 'x' WHERE id = 10000")
    expect([database.value(selectChanged), database.value('PRAGMA integrity_check')]).toEqual([1n, 'ok'])
  })

  test.each(['the journal', 'the frames'])('a transaction leaves nothing if the disk has no room for %s', (what) => {
    const database = withItems(10_000)
    if (what === 'the frames') database.store.spill.beforeChange = noSpace
    else database.temporaryFileCreated = (file) => (file.beforeChange = noSpace)

    expect(() => database.exec("UPDATE items SET text = replace(text, ' ', 'x')")).toThrow('no space left')

    const selectChanged = "SELECT count(*) FROM items WHERE text LIKE 'x%'"
    expect(database.change((writer) => rowsOf(writer, selectChanged))).toEqual([[0n]])
    expect(database.store.frames.pending).toEqual([])
  })

  test("a chain of triggers that outgrows the build's stack overwrites none of SQLite's variables", () => {
    const database = new TestDatabase()
    const link = (at: number): string => `CREATE TABLE t${at + 1} (id);
      CREATE TRIGGER g${at} AFTER INSERT ON t${at} BEGIN INSERT INTO t${at + 1} VALUES (new.id); END;`
    database.exec(`BEGIN; CREATE TABLE t0 (id); ${Array.from({ length: 700 }, (_, at) => link(at)).join('')} COMMIT`)
    const functions = database.query('PRAGMA function_list')

    database.exec('INSERT INTO t0 VALUES (7)')

    expect(database.value('SELECT id FROM t700')).toBe(7n)
    expect(database.query('PRAGMA function_list')).toEqual(functions)
  })

  test("a statement that overflows V8's stack leaves the engine unusable", () => {
    const database = new TestDatabase()
    const largeInsert = `BEGIN; CREATE TABLE large AS SELECT zeroblob(${4 * mebibyte})`
    const columns = Array.from({ length: 1500 }, (_, at) => `c${at + 1} AS (c${at}${' + 1'.repeat(100)})`)

    expect(() =>
      database.exec(`${largeInsert}; CREATE TABLE deep (c0, ${columns.join()}); SELECT * FROM deep`),
    ).toThrow(RangeError)

    expect([database.engine.isSound, database.writer.isOpen]).toEqual([false, false])
    expect(() => database.query('SELECT 1')).toThrow('must be replaced')
  })
})

describe('a damaged page', () => {
  const damage = /its page \d+ does not match its checksum/

  /** Returns a database with a flipped bit in its list of free pages, which an integrity check reports only as a row. */
  function withDamagedFreeList(): TestDatabase {
    const intact = withItems(100)
    intact.exec('CREATE TABLE findings (count); DROP TABLE items')
    intact.store.checkpoint()

    const content = Buffer.from(intact.store.database.bytes)
    const firstFreePage = content.readUInt32BE(32)
    const database = new TestDatabase({ content, cacheSlots: 1 })
    database.store.database.flipBit(firstFreePage * pageBytes - 1)
    return database
  }

  test('fails a query that reads it', () => {
    const database = new TestDatabase({ content: withItems(100).store.database.bytes, cacheSlots: 1 })

    database.store.database.flipBit(10 * pageBytes + 2000)

    expect(() => database.query('SELECT sum(length(text)) FROM items')).toThrow(damage)
  })

  test('fails PRAGMA integrity_check', () => {
    expect(() => withDamagedFreeList().query('PRAGMA integrity_check')).toThrow(damage)
  })

  test('rolls back the transaction of a write that has ignored it', () => {
    const database = withDamagedFreeList()

    database.change((writer) => {
      writer.exec('BEGIN')
      expect(() => rowsOf(writer, 'INSERT INTO findings SELECT count(*) FROM pragma_integrity_check')).toThrow(damage)
      expect(writer.isTransaction).toBe(false)
    })
  })

  test('keeps a script from committing, even if SQLite goes on', () => {
    const database = withDamagedFreeList()

    expect(() => database.exec('PRAGMA integrity_check; PRAGMA user_version = 1')).toThrow(damage)

    expect(database.store.frames.pending).toEqual([])
  })
})

test('closing the engine rolls back, and deletes its temporary files', () => {
  const database = withItems(10_000)

  database.change((writer) => {
    writer.exec("BEGIN; UPDATE items SET text = replace(text, ' ', 'x')")
    database.engine.close()
  })

  expect(database.store.frames.pending).toEqual([])
  expect(database.temporaryFiles.map(({ isClosed }) => isClosed)).toEqual([true])
})

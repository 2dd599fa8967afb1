import { globSync } from 'node:fs'
import { isBuiltin } from 'node:module'
import { basename, join } from 'node:path'
import { chromium, type Browser, type Page } from 'playwright'
import { firstDifference, type TraceStep } from 'synod/simulator'
import { build, type Rolldown } from 'vite'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { chromiumOptions } from '../../../../scripts/programs.ts'
import { explored, type Explored } from './explorer-worker.ts'
import { tracedRuns, type TracedRun } from './runs.ts'

// @module-tag slow
// Its quicker twin is determinism.sim.test.ts.

// Goal: the portable modules load in a browser, and give the same results as on Node.js. Method: bundle them, run them
// in Chromium, and compare with the same modules in this process.

/** The public modules that need Node.js. */
const nodeOnlyEntries = new Set(['index', 'runtime', 'sqlite', 'libsql', 'drizzle', 'kysely', 'jest'])

const packageFolder = join(import.meta.dirname, '../..')
const apiFolder = join(packageFolder, 'src/api')
const portableEntries = globSync('*.ts', { cwd: apiFolder })
  .map((file) => basename(file, '.ts'))
  .filter((entry) => !nodeOnlyEntries.has(entry))
/** The source file of each portable module, by its public name. */
const portableModules = Object.fromEntries(
  portableEntries.map((entry) => [`synod/${entry}`, join(apiFolder, `${entry}.ts`)]),
)

const origin = 'http://synod.test'
let browser: Browser
let page: Page

beforeAll(async () => {
  const files = await bundle({
    ...portableModules,
    runs: join(import.meta.dirname, 'runs.ts'),
    worker: join(import.meta.dirname, 'explorer-worker.ts'),
  })

  // The bundle is served from memory. Every other path gets an empty page.
  browser = await chromium.launch(chromiumOptions())
  const context = await browser.newContext()
  await context.route(`${origin}/**`, async (route) => {
    const code = files.get(new URL(route.request().url()).pathname)
    await route.fulfill(
      code === undefined ? { contentType: 'text/html' } : { contentType: 'text/javascript', body: code },
    )
  })

  page = await context.newPage()
  await page.goto(origin)
})

afterAll(async () => browser.close())

/** Returns the bundled code by path. Importing a Node.js built-in is an error, instead of being stubbed. */
async function bundle(input: Readonly<Record<string, string>>): Promise<ReadonlyMap<string, string>> {
  const forbidBuiltins = {
    name: 'pure',
    enforce: 'pre' as const,
    resolveId(source: string, importer: string | undefined) {
      if (isBuiltin(source)) throw new Error(`${importer} imports ${source}`)
    },
  }

  const { output } = (await build({
    configFile: false,
    logLevel: 'warn',
    root: packageFolder,
    resolve: { conditions: ['@synod/source', 'browser'] },
    plugins: [forbidBuiltins],
    build: {
      write: false,
      minify: false,
      modulePreload: false,
      target: 'esnext',
      rolldownOptions: {
        input,
        preserveEntrySignatures: 'strict',
        output: { entryFileNames: '[name].js', chunkFileNames: 'shared/[name]-[hash].js' },
      },
    },
  })) as Rolldown.RolldownOutput

  const chunks = output.filter((file) => file.type === 'chunk')
  return new Map(chunks.map(({ fileName, code }) => [`/${fileName}`, code]))
}

// The code for the page is passed as a string, because Vitest would rewrite `import()` in a function.
test.each(Object.keys(portableModules))('%s loads', async (name) => {
  const exportedNames = await page.evaluate<string[]>(`import('/${name}.js').then(Object.keys)`)

  expect(exportedNames).not.toEqual([])
})

// `tracedRuns` runs a fixed selection of simulations. For each it returns the events (`steps`), their hash, and the
// violated invariant, if there is one.
test('a plan produces the same events in Chromium and Node.js', async () => {
  const runInPage = `import('/runs.js').then(({ tracedRuns }) => tracedRuns())`
  const inBrowser = await page.evaluate<Omit<TracedRun, 'steps'>[]>(
    `${runInPage}.then((runs) => runs.map(({ steps, ...rest }) => rest))`,
  )
  const inNode = tracedRuns()

  expect(inBrowser.map(({ name }) => name)).toEqual(inNode.map(({ name }) => name))
  // The events are fetched only for a run whose hash differs, to report the first difference.
  for (const [i, run] of inNode.entries()) {
    if (inBrowser[i]?.hash === run.hash) continue
    const steps = await page.evaluate<TraceStep[]>(`${runInPage}.then((runs) => runs[${i}].steps)`)
    expect(firstDifference(run.steps, steps, run.nodes), run.name).toBe(undefined)
  }

  expect(inBrowser.map(({ hash }) => hash)).toEqual(inNode.map(({ hash }) => hash))
  expect(inBrowser.map(({ violation }) => violation)).toEqual(inNode.map(({ violation }) => violation))
})

test('the model checker finds the same states in a web worker', async () => {
  const models = ['paxos-register', 'raft']
  // The worker learns from its name which models to explore.
  const runInWorker = `new Promise((resolve, reject) => {
    const worker = new Worker('/worker.js', { type: 'module', name: '${models.join()}' })
    worker.onmessage = ({ data }) => resolve(data)
    worker.onerror = ({ message }) => reject(new Error(message))
  })`

  const inWorker = await page.evaluate<Explored[]>(runInWorker)
  const inNode = models.map(explored)

  expect(inWorker).toEqual(inNode)
})

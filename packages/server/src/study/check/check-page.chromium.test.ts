import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { chromium } from 'playwright'
import type { Browser, Page } from 'playwright'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { chromiumOptions } from '../../../../../scripts/programs.ts'
import { runHere } from '../../../test/fixtures/processes.ts'

// Opens the generated timeline in a real browser, at phone and desktop sizes. The violation must be visible at once,
// and every operation reachable by pointer and by keyboard.

const history = join(import.meta.dirname, '../../../../synod/testdata/histories/register-stale-read.jsonl')
const folder = mkdtempSync(join(tmpdir(), 'synod-picture-'))
const file = join(folder, 'picture.html')
let browser: Browser

beforeAll(async () => {
  await runHere(['check', history, '--html', file])
  browser = await chromium.launch(chromiumOptions())
})

afterAll(async () => {
  await browser.close()
  rmSync(folder, { recursive: true })
})

/** Opens the page. The test fails if the page makes a request, throws or logs anything. */
async function open(width: number, height: number): Promise<Page> {
  const page = await browser.newPage({ viewport: { width, height } })
  const url = pathToFileURL(file).href
  const unwanted: string[] = []
  page.on('request', (request) => void (request.url() === url || unwanted.push(request.url())))
  page.on('pageerror', (error) => void unwanted.push(error.message))
  page.on('console', (message) => void unwanted.push(message.text()))
  onTestFinished(async () => {
    await page.close()
    expect(unwanted).toEqual([])
  })
  await page.goto(url)
  return page
}

/** The description of the focused operation if its left end is fully visible; otherwise what covers it. */
const seen = `(() => {
  const call = document.querySelector('.call[tabindex="0"]')
  const { left, top, bottom } = call.querySelector('.box').getBoundingClientRect()
  const x = Math.max(left, document.querySelector('.names').getBoundingClientRect().right) + 4
  const covering = [top + 2, bottom - 2].map((y) => document.elementFromPoint(x, y)).find((one) => !call.contains(one))
  const label = call.getAttribute('aria-label')
  return covering === undefined ? label : label + ' is behind ' + (covering?.outerHTML.slice(0, 60) ?? 'the edge')
})()`

/** Returns the focused operation's label, and checks that the operation is visible. */
async function focusedLabel(page: Page): Promise<string> {
  const said = await page.evaluate<string>(seen)
  expect(said).not.toContain('is behind')
  return said
}

async function press(page: Page, ...keys: readonly string[]): Promise<string> {
  for (const key of keys) {
    await page.keyboard.press(key)
    await focusedLabel(page)
  }
  return focusedLabel(page)
}

/** Presses Tab until an operation has the focus. */
async function tabToCalls(page: Page): Promise<void> {
  for (let tabs = 0; tabs < 10; tabs++) {
    await page.keyboard.press('Tab')
    if (await page.evaluate<boolean>(`document.activeElement.matches('.call')`)) return
  }
  throw new Error('ten Tabs do not lead to an operation')
}

const blocked = 'client 1, read → null, from 250 to 255: cannot be placed'

describe.each([
  [375, 700],
  [1280, 800],
])('at %d x %d', (width, height) => {
  test('the violating operation is visible at once, and the keyboard focus stays visible', async () => {
    const page = await open(width, height)
    expect(await focusedLabel(page)).toBe(blocked)
    await tabToCalls(page)
    expect(await focusedLabel(page)).toBe(blocked)
    expect(await press(page, 'ArrowDown')).toMatch(/^client 2,/)
    const around = ['ArrowDown', 'ArrowDown', 'ArrowLeft', 'Home', 'End', 'ArrowRight', 'ArrowLeft']
    await press(page, ...around, ...Array.from({ length: 14 }, () => 'ArrowUp'))
    expect(await press(page, ...around, 'Home')).toMatch(/^client 3,/)
  })

  test('Enter pins an operation in the panel, and Escape unpins it', async () => {
    const page = await open(width, height)
    const panel = page.locator('.tip .title')
    const pinned = page.locator('.call[aria-pressed="true"]')
    await tabToCalls(page)
    await press(page, 'Enter')
    expect(await pinned.getAttribute('aria-label')).toBe(blocked)
    const next = await press(page, 'ArrowDown')
    expect(await panel.textContent()).toBe(`✗ ${blocked}`)
    await press(page, 'Escape')
    expect(await pinned.count()).toBe(0)
    expect(await panel.textContent()).toContain(next)
  })

  test('pointing at an operation shows the best partial linearization through it, and a click pins that', async () => {
    const page = await open(width, height)
    const panel = page.locator('.tip')
    const route = page.locator('.route circle')
    const [one, other] = ['cas 3 to 1 → false, from 233 to 253', 'read → null, from 250 to 255'].map((name) =>
      page.getByRole('button', { name }),
    )
    await one?.hover()
    const [, place = '', length = ''] =
      /placed(\d+)\. of (\d+) in the longest/.exec((await panel.textContent()) ?? '') ?? []
    expect(await panel.textContent()).toMatch(/before\S.*after\S/)
    expect(await route.count()).toBe(Number(length))
    expect(Number(place)).toBeGreaterThan(0)
    await page.mouse.move(5, 5)
    expect(await panel.textContent()).toMatch(/^Point at an operation/)
    expect(await route.count()).toBe(0)

    await one?.click()
    expect(await one?.getAttribute('aria-pressed')).toBe('true')
    await other?.hover()
    expect(await panel.textContent()).toContain('cas 3 to 1')
    await one?.click()
    await other?.hover()
    expect(await panel.textContent()).toContain('in no partial linearization')
  })
})

test("a client's back-to-back operations do not overlap, even with zero duration", async () => {
  const moments = [
    [1, 5],
    [5, 5],
    [5, 5],
    [5, 9],
  ]
  const lines = moments.flatMap(([from, to], value) => [
    { type: 'invoke', time: from, client: 'a', operation: { type: 'write', value } },
    { type: 'ok', time: to, client: 'a', result: null },
  ])
  const met = join(folder, 'met.jsonl')
  writeFileSync(
    met,
    [{ synod: 'history', version: 1, model: 'register' }, ...lines].map((line) => JSON.stringify(line)).join('\n'),
  )
  await runHere(['check', met, '--html', join(folder, 'met.html')])
  const page = await browser.newPage()
  onTestFinished(() => page.close())
  await page.goto(pathToFileURL(join(folder, 'met.html')).href)
  const edges = await page.evaluate<[number, number][]>(`[...document.querySelectorAll('.call .box')]
    .map((box) => box.getBoundingClientRect()).map(({ left, right }) => [left, right]).toSorted((a, b) => a[0] - b[0])`)
  expect(edges).toHaveLength(4)
  for (const [i, [left]] of edges.entries()) expect(left).toBeGreaterThan(edges[i - 1]?.[1] ?? 0)
})

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { chromium } from 'playwright'
import type { Browser, Page } from 'playwright'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { chromiumOptions } from '../../../../../scripts/programs.ts'
import { PagePool } from '../../../test/fixtures/page-pool.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'

// Opens the timeline of `synod check --html` in a real browser, at phone and desktop sizes. The violation must be
// visible at once, and every operation reachable by pointer and by keyboard. Each client has a lane, in which each of
// its operations is a `.call`. `.tip` is the panel with the details of one, and `.route` is the line through a partial
// linearization: a valid order of some of the operations.

/** A history of seven clients, in which one read by client 1 is stale. The lanes are in the order of the clients. */
const history = join(import.meta.dirname, '../../../../synod/testdata/histories/register-stale-read.jsonl')
const folder = mkdtempSync(join(tmpdir(), 'synod-picture-'))
const file = join(folder, 'picture.html')
let browser: Browser
let pages: PagePool

beforeAll(async () => {
  await runCommandInProcess(['check', history, '--html', file])
  browser = await chromium.launch(chromiumOptions())
  pages = new PagePool(browser)
})

afterAll(async () => {
  await browser.close()
  rmSync(folder, { recursive: true })
})

/** Opens the page. The test fails if the page makes a request, throws or logs anything. */
async function open(width: number, height: number): Promise<Page> {
  const page = await pages.borrow({ width, height })
  const url = pathToFileURL(file).href
  const unwanted: string[] = []
  page.on('request', (request) => {
    if (request.url() !== url) unwanted.push(request.url())
  })
  page.on('pageerror', (error) => void unwanted.push(error.message))
  page.on('console', (message) => void unwanted.push(message.text()))
  onTestFinished(() => expect(unwanted).toEqual([]))

  await page.goto(url)
  return page
}

/**
 * A script for the page. It returns the label of the operation that has the focus, or would get it from Tab. If
 * another element covers that operation, it appends "is behind" and that element.
 */
const describeFocused = `(() => {
  const call = document.querySelector('.call[tabindex="0"]')
  const { left, top, bottom } = call.querySelector('.box').getBoundingClientRect()
  // Probe just inside the top and the bottom of the box, near its left end but to the right of the column of names.
  const x = Math.max(left, document.querySelector('.names').getBoundingClientRect().right) + 4
  const covering = [top + 2, bottom - 2].map((y) => document.elementFromPoint(x, y)).find((one) => !call.contains(one))
  const label = call.getAttribute('aria-label')
  return covering === undefined ? label : label + ' is behind ' + (covering?.outerHTML.slice(0, 60) ?? 'the edge')
})()`

/** Returns the focused operation's label, and checks that the operation is visible. */
async function focusedLabel(page: Page): Promise<string> {
  const label = await page.evaluate<string>(describeFocused)
  expect(label).not.toContain('is behind')
  return label
}

/** Presses these keys, and checks after each that the focus is visible. Returns the last label. */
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

const staleReadLabel = 'client 1, read → null, from 250 to 255: cannot be placed'

describe.each([
  { width: 375, height: 700 },
  { width: 1280, height: 800 },
])('at $width x $height', ({ width, height }) => {
  test('the violating operation is visible at once, and the keyboard focus stays visible', async () => {
    const page = await open(width, height)

    expect(await focusedLabel(page)).toBe(staleReadLabel)

    await tabToCalls(page)
    expect(await focusedLabel(page)).toBe(staleReadLabel)
    expect(await press(page, 'ArrowDown')).toMatch(/^client 2,/)

    // `press` checks the visibility after every key, so use each key that moves the focus.
    const downTwoLanes = ['ArrowDown', 'ArrowDown']
    const withinLane = ['ArrowLeft', 'Home', 'End', 'ArrowRight', 'ArrowLeft']
    await press(page, ...downTwoLanes, ...withinLane)

    // There are more presses than lanes, so the focus stops in the top lane, which is client 1's.
    const upToTopLane = Array.from({ length: 14 }, () => 'ArrowUp')
    await press(page, ...upToTopLane)
    expect(await press(page, ...downTwoLanes, ...withinLane, 'Home')).toMatch(/^client 3,/)
  })

  test('Enter pins an operation in the panel, and Escape unpins it', async () => {
    const page = await open(width, height)
    const panel = page.locator('.tip .title')
    const pinned = page.locator('.call[aria-pressed="true"]')
    await tabToCalls(page)

    await press(page, 'Enter')
    expect(await pinned.getAttribute('aria-label')).toBe(staleReadLabel)

    // The focus moves on, but the panel stays with the pinned operation.
    const next = await press(page, 'ArrowDown')
    expect(await panel.textContent()).toBe(`✗ ${staleReadLabel}`)

    await press(page, 'Escape')
    expect(await pinned.count()).toBe(0)
    expect(await panel.textContent()).toContain(next)
  })

  test('pointing at an operation shows the best partial linearization through it, and a click pins that', async () => {
    const page = await open(width, height)
    const panel = page.locator('.tip')
    const route = page.locator('.route circle')
    const placed = page.getByRole('button', { name: 'cas 3 to 1 → false, from 233 to 253' })
    const stale = page.getByRole('button', { name: 'read → null, from 250 to 255' })

    // The panel has a row such as "placed | 12. of 40 in the longest …", and rows for the states before and after the
    // operation. The route has a circle for each of those 40 operations.
    await placed.hover()
    const details = (await panel.textContent()) ?? ''
    const [, place = '', length = ''] = /placed(\d+)\. of (\d+) in the longest/.exec(details) ?? []
    expect(await panel.textContent()).toMatch(/before\S.*after\S/)
    expect(await route.count()).toBe(Number(length))
    expect(Number(place)).toBeGreaterThan(0)

    // Point at nothing.
    await page.mouse.move(5, 5)
    expect(await panel.textContent()).toMatch(/^Point at an operation/)
    expect(await route.count()).toBe(0)

    // While an operation is pinned, the panel ignores the pointer.
    await placed.click()
    expect(await placed.getAttribute('aria-pressed')).toBe('true')
    await stale.hover()
    expect(await panel.textContent()).toContain('cas 3 to 1')

    // A second click unpins it.
    await placed.click()
    await stale.hover()
    expect(await panel.textContent()).toContain('in no partial linearization')
  })
})

test("a client's back-to-back operations do not overlap, even with zero duration", async () => {
  const writes = [
    { from: 1, to: 5 },
    { from: 5, to: 5 },
    { from: 5, to: 5 },
    { from: 5, to: 9 },
  ]
  const lines = writes.flatMap(({ from, to }, value) => [
    { type: 'invoke', time: from, client: 'a', operation: { type: 'write', value } },
    { type: 'ok', time: to, client: 'a', result: null },
  ])
  const adjacent = join(folder, 'adjacent.jsonl')
  const header = { synod: 'history', version: 1, model: 'register' }
  writeFileSync(adjacent, [header, ...lines].map((line) => JSON.stringify(line)).join('\n'))

  await runCommandInProcess(['check', adjacent, '--html', join(folder, 'adjacent.html')])
  const page = await pages.borrow({ width: 1280, height: 720 })
  await page.goto(pathToFileURL(join(folder, 'adjacent.html')).href)

  const boxes = await page.evaluate<{ left: number; right: number }[]>(`[...document.querySelectorAll('.call .box')]
    .map((box) => box.getBoundingClientRect()).map(({ left, right }) => ({ left, right }))`)

  expect(boxes).toHaveLength(writes.length)
  let previousRight = 0
  for (const { left, right } of boxes.toSorted((a, b) => a.left - b.left)) {
    expect(left).toBeGreaterThan(previousRight)
    previousRight = right
  }
})

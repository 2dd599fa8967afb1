import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { chromium, type Browser, type Page } from 'playwright'
import { readArtefact, simulate, type Plan } from 'synod/internal/simulator'
import { raftSubject } from 'synod/internal/lab/raft'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { chromiumOptions } from '../../../../../scripts/programs.ts'
import { refreshPages } from '../../../test/fixtures/built-pages.ts'
import { classicMistakes } from '../../../test/fixtures/exercises/raft-variants.ts'
import { firstFailure, solutionOf } from '../../../test/fixtures/exercises/variants.ts'
import { PagePool, type Screen } from '../../../test/fixtures/page-pool.ts'
import { runCommandInProcess, synod, temporaryFolder, type Running } from '../../../test/fixtures/processes.ts'
import { pageTranslator } from '../../../test/fixtures/study/page-translator.ts'
import { checksOf } from '../exercise/checks.ts'
import { raft } from '../exercise/raft/stages.ts'
import { writeArtefactFile } from '../simulate/files/artefact-file.ts'
import { findProtocol, protocolNamed } from '../simulate/protocols.ts'

// @module-tag slow
// Its quicker twin is site.system.test.ts.

// Opens the page that `synod play` serves in a real browser, under its content security policy. The URL's fragment
// selects what the page shows:
//
// - `s=NAME` is a lesson, and `step=N` one of its pages. `step=99` is past the last page.
// - `t=MS` is a time in the lesson's free play, and `challenge` is the lesson's challenge.
// - `r=…` is a shared run, and `file` is the replay file that was given to the command.
//
// The cluster's members are named a, b and c. Highlighted elements have the class `lit`. The tests are independent, and
// share one file only because the server and the browser are slow to start.

const web = join(import.meta.dirname, '../../../../web')
const site = join(import.meta.dirname, '../../../dist/site')
const lessons = readdirSync(join(web, 'scenarios')).map((file) => file.replace('.json', ''))
const axe = readFileSync(new URL(import.meta.resolve('axe-core/axe.min.js')), 'utf8')

let browser: Browser
let pages: PagePool
let address: string
let server: Running

beforeAll(async () => {
  await refreshPages('playground')
  server = synod(['play', '--no-open', '--port', '0'])
  const [, url = ''] = await server.said(/at (http:\S+)/)
  address = url
  browser = await chromium.launch(chromiumOptions())
  pages = new PagePool(browser)
})

afterAll(async () => {
  await browser.close()
  server.signal('SIGINT')
  await server.ended()
})

const largeScreen = {
  name: 'a large screen',
  width: 1440,
  height: 900,
  colorScheme: 'light',
  reducedMotion: 'reduce',
} as const
const phone = { name: 'a phone', width: 390, height: 844, colorScheme: 'dark', reducedMotion: 'reduce' } as const
const screens = [largeScreen, phone]

/** Opens the playground. The test fails if the page throws, logs anything, or contacts another host. */
async function open(hash: string, screen: Screen = largeScreen): Promise<Page> {
  const page = await pages.borrow(screen)

  const unwanted: string[] = []
  page.on('request', (request) => {
    if (!request.url().startsWith(new URL(address).origin)) unwanted.push(request.url())
  })
  page.on('pageerror', (error) => void unwanted.push(error.message))
  page.on('console', (message) => void unwanted.push(message.text()))
  onTestFinished(() => expect(unwanted).toEqual([]))

  await page.goto(`${address}${hash}`)
  await page.locator('h1').waitFor()
  return page
}

/** Presses Save, and returns the text of the downloaded replay file. */
async function saved(page: Page): Promise<string> {
  const saving = page.waitForEvent('download')
  await page.getByRole('button', { name: 'Save' }).click()
  return readFileSync(await (await saving).path(), 'utf8')
}

/** Whether the page scrolls sideways. */
async function isTooWide(page: Page): Promise<boolean> {
  return page.evaluate<boolean>('document.documentElement.scrollWidth > innerWidth')
}

/** Runs the accessibility checker axe in the page. */
async function accessibilityViolations(page: Page): Promise<string[]> {
  if (await page.evaluate<boolean>('window.axe === undefined')) await page.evaluate(axe)
  return page.evaluate<string[]>(`axe.run({ resultTypes: ['violations'], preload: false }).then(({ violations }) =>
    violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => id + ': ' + html)))`)
}

interface LessonFile {
  readonly plan?: Plan
  readonly steps: readonly { readonly focus?: readonly string[] }[]
}

function lessonFile(name: string): LessonFile {
  return JSON.parse(readFileSync(join(web, 'scenarios', `${name}.json`), 'utf8')) as LessonFile
}

/** The plan of a lesson's run, if it has one. */
const planOf = (lesson: string): Plan | undefined => lessonFile(lesson).plan

/** One lesson for each protocol, and all those without a plan. A protocol's lessons are made of the same elements. */
const sampleLessons = new Set(new Map(lessons.map((name) => [planOf(name)?.protocol ?? name, name])).values())

const heading = (page: Page): Promise<string | null> => page.locator('h1').textContent()

/**
 * A script for the page. It presses Next until the lesson's quiz, and returns the headings of the steps that do not
 * fit: the pager is off screen, the picture is too low or too wide, or a quorum's outline crosses a member's caption.
 */
const playSteps = `(async () => {
  const box = (selector) => document.querySelector(selector).getBoundingClientRect()

  const fitsOnScreen = () => {
    const { scrollWidth, clientWidth } = document.querySelector('.picture')
    const isPagerVisible = box('.pager').bottom <= innerHeight
    const isTallEnough = box('.comparison, .picture').height >= 300
    return isPagerVisible && isTallEnough && scrollWidth <= clientWidth
  }

  // One point for every 10 units of the outline's length, in screen coordinates.
  const pointsAlong = (outline) =>
    Array.from({ length: outline.getTotalLength() / 10 }, (_, i) => outline.getPointAtLength(10 * i))
      .map((point) => point.matrixTransform(outline.getScreenCTM()))
  const isInside = ({ x, y }, { left, right, top, bottom }) => left < x && x < right && top + 1 < y && y < bottom - 1
  const crossesCaption = (outline) => {
    const captions = [...outline.parentNode.querySelectorAll('.member .state')].map((text) => text.getBoundingClientRect())
    return pointsAlong(outline).some((point) => captions.some((caption) => isInside(point, caption)))
  }

  const misfits = []
  while (document.querySelector('.quiz') === null) {
    const outlines = [...document.querySelectorAll('.ring > :is(.quorum-0, .quorum-1)')]
    if (!fitsOnScreen() || outlines.some(crossesCaption)) misfits.push(document.querySelector('h1').textContent)
    document.querySelector('.pager .primary').click()
    await new Promise((done) => setTimeout(done))
  }
  return misfits
})()`

describe.each(screens)('on $name', (screen) => {
  test('each lesson plays to its end, and the front page remembers it', { timeout: 300_000 }, async () => {
    const page = await open('', screen)
    // To save time, each lesson is played once. The lessons alternate between the two screens.
    const assigned = lessons.filter((_, i) => screens[i % 2] === screen)

    for (const name of assigned) {
      await page.evaluate(`location.hash = 's=${name}'`)
      // The header links to the current lesson, so this waits until the lesson has loaded.
      await page.locator(`header a[href^="#s=${name}&"]`).waitFor({ state: 'attached' })
      expect(await page.evaluate(playSteps), name).toEqual([])

      // Click every answer of the quiz, and then go on to free play.
      await page.evaluate(`document.querySelectorAll('.quiz button').forEach((answer) => answer.click())`)
      const violations = sampleLessons.has(name) ? await accessibilityViolations(page) : []
      expect(violations, name).toEqual([])
      await page.keyboard.press('ArrowRight')
      expect(await heading(page), name).toBe('Your turn')
    }

    await page.getByRole('link', { name: '‹ Lessons' }).click()
    await page.reload()
    await page.getByText(`${assigned.length} of ${lessons.length} lessons finished`).waitFor()
    expect(await isTooWide(page)).toBe(false)
    expect(await accessibilityViolations(page)).toEqual([])
  })

  test('a student solves a challenge', async () => {
    const page = await open('#s=a-leader-is-lost&step=99', screen)

    await page.getByRole('link', { name: 'Try the challenge' }).click()
    await page.getByRole('button', { name: 'Freeze' }).click()
    await expect.poll(() => heading(page)).toBe('a freezes')
    // Move the time slider to the end of the run.
    await page.getByLabel('Moment').press('End')
    await page.locator('.solved .explanation').waitFor()
    expect(await isTooWide(page)).toBe(false)
    expect(await accessibilityViolations(page)).toEqual([])

    await page.getByRole('link', { name: '‹ Lessons' }).click()
    await page.getByText(`1 of ${lessons.length} lessons finished`).waitFor()
  })

  test('the replay file of an exercise opens with the mistake on screen', async () => {
    // Plant a classic mistake in the solution of the Raft exercise, and run the check that finds it.
    const [checkName, , mistakenEdits = {}] = classicMistakes['counts a duplicate vote'] ?? []
    const seeds = 1
    const checks = checksOf(raft, seeds).filter((check) => check.name === checkName)
    const failure = await firstFailure(checks, solutionOf('raft', mistakenEdits))

    const page = await open('', screen)
    const buffer = Buffer.from(failure?.replay ?? '')
    await page.locator('input[type=file]').setInputFiles({ name: 'run.json', mimeType: 'application/json', buffer })

    const button = page.getByRole('button', { name: 'Go back to the mistake' })
    expect((await button.boundingBox())?.y).toBeLessThan(screen.height / 2)
    await button.click()
    await expect.poll(() => heading(page)).toMatch(/^The mistake: .*arrived twice/)
  })

  test('a click on a message opens it, with Drop and Delay on screen', async () => {
    const page = await open('#s=a-leader-is-lost&t=900', screen)
    await page.getByRole('button', { name: 'Write' }).click()

    await page.locator('.message-target').last().click()
    for (const name of ['Drop', 'Delay']) {
      const box = await page.getByRole('button', { name }).boundingBox()
      expect(box && box.y + box.height).toBeLessThan(screen.height)
    }
    expect(await accessibilityViolations(page)).toEqual([])

    await page.getByRole('button', { name: 'Drop' }).click()
    await page.getByText(/^Sent at .*, lost$/).waitFor()
  })
})

// What is in view

/** A small phone, of which the browser's bars take a part. */
const smallPhone = { ...phone, width: 360, height: 640 }

/**
 * A function for the page. It returns the elements for a selector that are not in view, or a note if there are none at
 * all. An element is in view if no scrolling frame, no edge of the screen and no time bar hides over a tenth of it.
 */
const findHidden = `(selector) => new Promise((resolve) => {
  const elements = document.querySelectorAll(selector)
  if (elements.length === 0) resolve(['nothing matches ' + selector])

  const timeBarHeight = document.querySelector('footer')?.offsetHeight ?? 0
  const observer = new IntersectionObserver((entries) => {
    observer.disconnect()
    const hidden = entries.filter(({ intersectionRatio }) => intersectionRatio < 0.9)
    resolve(hidden.map(({ target }) => target.getAttribute('class') + ': ' + target.textContent))
  }, { rootMargin: '0px 0px ' + -timeBarHeight + 'px' })
  for (const element of elements) observer.observe(element)
})`

async function expectInView(page: Page, selector: string, message = selector): Promise<void> {
  await expect.poll(() => page.evaluate(`(${findHidden})('${selector}')`), { message }).toEqual([])
}

/** Presses Show me, and goes to the moment at which the solution reaches the goal. */
async function showResult(page: Page): Promise<void> {
  await page.getByRole('button', { name: 'Show me' }).dispatchEvent('click')
  const result = page.locator('.solution li:last-child button')
  await result.dispatchEvent('click')
  await result.and(page.locator('.made')).waitFor()
}

test('a small phone shows the highlights of every step and every solution', { timeout: 600_000 }, async () => {
  const page = await open('', smallPhone)

  for (const name of lessons) {
    await page.evaluate(`location.hash = 's=${name}'`)
    await page.locator(`header a[href^="#s=${name}&"]`).waitFor({ state: 'attached' })
    for (const [i, { focus = [] }] of lessonFile(name).steps.entries()) {
      if (focus.length > 0) await expectInView(page, '.lit', `${name}, step ${i + 1}`)
      await page.keyboard.press('ArrowRight')
    }

    await page.evaluate(`location.hash = 's=${name}&challenge'`)
    await showResult(page)
    await expectInView(page, '.lit', `${name}, solution`)
  }
})

// The test above trusts a lesson to highlight what its text is about. These count the things that the text names.
test.each([
  { step: 'figure-8&step=8', subject: '.log-entry[title^="x"][title$="1"]', count: 4 },
  { step: 'a-payment-that-vanishes&step=8', subject: '.block.is-discarded', count: 5 },
])('a small phone shows all $count things that $step names', async ({ step, subject, count }) => {
  const page = await open(`#s=${step}`, smallPhone)

  await expectInView(page, subject)
  expect(await page.locator(subject).count()).toBe(count)
})

/** A script for the page. It returns the words in the picture's table that are spread over several lines. */
const findBrokenWords = `(() => {
  const broken = []
  const texts = document.createTreeWalker(document.querySelector('.board'), NodeFilter.SHOW_TEXT)
  while (texts.nextNode()) {
    for (const { 0: word, index } of texts.currentNode.data.matchAll(/[a-z]+/gi)) {
      const range = new Range()
      range.setStart(texts.currentNode, index)
      range.setEnd(texts.currentNode, index + word.length)
      // A range has one rectangle for each of its lines.
      if (range.getClientRects().length > 1) broken.push(word)
    }
  }
  return broken
})()`

test('a small phone breaks no word in the table of a failure detector', async () => {
  const page = await open('#s=slow-or-dead&step=2', smallPhone)
  await page.locator('.chip.crashed').waitFor()

  expect(await page.evaluate(findBrokenWords)).toEqual([])
})

const lastLog = '.logs > .log:last-of-type'

test('the solution of Figure 8 shows e’s log on a phone, and playback does not undo scrolling', async () => {
  const page = await open('#s=figure-8&challenge', smallPhone)
  await page.getByRole('button', { name: 'Show me' }).click()
  await page.locator('.solution').waitFor()
  await expectInView(page, lastLog)

  // Go to the solution's move, scroll the picture, and go one moment further.
  await page.locator('.solution button').first().click()
  await page.evaluate(`document.querySelector('.picture').scrollTop = 30`)
  const moment = page.getByLabel('Moment')
  const before = await moment.inputValue()
  await page.keyboard.press('ArrowRight')
  await expect.poll(() => moment.inputValue()).not.toBe(before)

  expect(await page.evaluate(`document.querySelector('.picture').scrollTop`)).toBe(30)
})

test('solving Figure 8 by hand brings the logs into view on a phone, and a reload keeps it solved', async () => {
  const page = await open('#s=figure-8&challenge', smallPhone)

  await page.getByRole('button', { name: 'e', exact: true }).click()
  await page.getByRole('button', { name: 'Restart' }).click()
  await page.getByRole('button', { name: 'Start over' }).waitFor()
  await page.getByLabel('Moment').press('End')
  await page.locator('.solved').waitFor()
  await expectInView(page, '.log:not(.indexes)')

  await page.reload()
  await page.locator('.solved').waitFor()
})

test.each(screens)('on $name, the solution of the double spend shows which payment is lost', async (screen) => {
  const page = await open('#s=a-payment-that-vanishes&challenge', screen)

  await showResult(page)

  expect(await page.locator('.block.is-discarded .payment').allTextContents()).toEqual(['a→c 100'])
  expect(await page.locator('.block.is-firm .payment').allTextContents()).toEqual(['a→b 100'])
  await expectInView(page, '.block .payment')
  expect(await page.locator('.blocks > .key').textContent()).toMatch(/not shown: 0–\d/)
})

test('on a laptop, the banner of a violation stays in view beside the rules', async () => {
  const page = await open('#s=figure-8&t=4500', { ...largeScreen, width: 1280, height: 800 })
  await page.getByLabel('Commit only entries of the current term').click()
  await page.locator('.violation').waitFor()

  await page.evaluate('scrollTo(0, document.body.scrollHeight)')

  await expectInView(page, '.banners p, .rules')
})

test('on a laptop, the DPoS lesson shows the number of the block that its text names', async () => {
  const page = await open('#s=delegated-proof-of-stake&step=8', { ...largeScreen, width: 1366, height: 768 })
  await page.locator('.block.lit').waitFor()

  const picture = await page.locator('.picture').boundingBox()
  const number = await page.locator('.block-height').last().boundingBox()

  expect(number?.y).toBeGreaterThanOrEqual(picture?.y ?? Infinity)
})

// A browser's translation

/** Translates the page, and returns its text. */
const translatePage = `translatedText(document.querySelector('#page'))`
/** Returns the text that a translation should have. It translates a copy, so the page itself stays in English. */
const translateCopy = `translatedText(document.querySelector('#page').cloneNode(true))`

/** A script that presses a button of the pager until the lesson ends, and returns the result of `read` on each page. */
const readPages = (button: string, read: string): string => `(async () => {
  const texts = [${read}]
  for (let button; (button = document.querySelector('.pager button${button}:enabled')); ) {
    button.click()
    await new Promise((done) => setTimeout(done))
    texts.push(${read})
  }
  return texts
})()`

test.each(['a-leader-is-lost', 'three-phases'])('each page of %s is right under translation', async (name) => {
  const page = await open(`#s=${name}&step=99`)
  await page.evaluate(pageTranslator)
  const backwards = await page.evaluate<string[]>(readPages(':not(.primary)', translateCopy))

  const translated = await page.evaluate<string[]>(readPages('.primary', translatePage))

  expect(translated).toEqual(backwards.toReversed())
  expect(translated.at(-1)).toContain('YOUR TURN')
})

test('free play is right under translation, which stays on text that has not changed', async () => {
  const english = await open('#s=a-leader-is-lost&t=800')
  const page = await open('#s=a-leader-is-lost&t=800')
  for (const each of [english, page]) await each.evaluate(pageTranslator)
  await page.evaluate(translatePage)

  // Select the third member, cut it off, and undo that.
  for (const [keys, headline] of [
    [['3', 'x'], /^The network is cut/],
    [['z'], /^a leads/],
  ] as const) {
    for (const key of keys) for (const each of [english, page]) await each.keyboard.press(key)
    await expect.poll(() => heading(english)).toMatch(headline)

    expect(await page.locator('.story h2').textContent()).toBe('WHAT HAPPENED')
    await vi.waitFor(
      async () => expect(await page.evaluate(translatePage)).toBe(await english.evaluate(translateCopy)),
      {
        timeout: 60_000,
      },
    )
  }
})

test('a translation leaves the names of members and messages alone', async () => {
  const page = await open('#s=a-leader-is-lost&step=4')
  await page.locator('.message-label').first().waitFor()
  await page.evaluate(pageTranslator)

  await page.evaluate(translatePage)

  expect(await heading(page)).toBe('RequestVote SENDS a')
  expect(await page.evaluate(`document.querySelector('.ring').parentElement.translate`)).toBe(false)
})

// Progress

/** Starts `synod play` without a port. Returns its address, and whether it has found its usual port in use. */
async function playOnDefaultPort(): Promise<{ command: Running; url: string; isTaken: boolean }> {
  const command = synod(['play', '--no-open'])
  onTestFinished(() => command.kill())
  const [, note, url = ''] = await command.said(/(is in use.*\n)?The playground is at (http:\S+)/)
  return { command, url, isTaken: note !== undefined }
}

test('progress and links survive a new synod play, and a second one runs beside it', async ({ skip }) => {
  const page = await pages.borrow(largeScreen)
  const first = await playOnDefaultPort()
  skip(first.isTaken, 'another program has the default port')
  await page.goto(`${first.url}#s=safety-and-liveness&step=${lessonFile('safety-and-liveness').steps.length + 1}`)
  await page.locator('.quiz').waitFor()
  await page.evaluate(`document.querySelectorAll('.quiz button').forEach((answer) => answer.click())`)
  const link = page.url()
  first.command.signal('SIGINT')
  await first.command.ended()

  const second = await playOnDefaultPort()
  skip(second.isTaken, 'another program has the default port')
  await page.goto('about:blank')
  await page.goto(second.url)
  expect(await page.locator('.welcome span').textContent()).toBe(`1 of ${lessons.length} lessons finished`)

  await page.goto(link)
  await page.locator('.quiz').waitFor()
  expect(await page.locator('.quiz .right').count()).toBe(1)

  const third = await playOnDefaultPort()
  expect(third.isTaken).toBe(true)
  expect((await fetch(third.url)).status).toBe(200)
})

test('Continue opens the last step that was read, and then the first unfinished lesson', async () => {
  const page = await open('#s=figure-8&step=3')
  const next = page.locator('.welcome .primary')
  await page.keyboard.press('ArrowRight')
  await page.getByRole('link', { name: '‹ Lessons' }).click()
  await page.reload()
  expect(await next.getAttribute('href')).toBe('#s=figure-8&step=4')

  await page.goto(`${address}#s=figure-8&step=${lessonFile('figure-8').steps.length + 1}`)
  await page.getByRole('button', { name: 'a term 3 entry' }).click()
  await page.getByRole('link', { name: '‹ Lessons' }).click()
  expect(await next.getAttribute('href')).toBe('#s=safety-and-liveness')
})

// Lessons and free play

test('the inspector does not say that a member which has decided had no input', async () => {
  const page = await open('#s=safety-and-liveness&challenge')

  await showResult(page)
  await page.getByRole('button', { name: 'b', exact: true }).click()

  await page.getByRole('heading', { name: 'Member b: decided green' }).waitFor()
  expect(await page.locator('.fields dt:text-is("input") + dd').textContent()).toBe('no longer needed')
})

test('the arrow keys turn the pages of a lesson, which highlights a step when its animation ends', async () => {
  const page = await open('', { ...largeScreen, reducedMotion: 'no-preference' })
  await page.locator('li a[href="#s=figure-8"]').click()
  await page.locator('.lit').first().waitFor()

  await page.keyboard.press('ArrowRight')
  await page.locator('.log-entry.lit').first().waitFor()
  expect(page.url()).toMatch(/#s=figure-8&step=2$/)

  await page.keyboard.press('ArrowLeft')
  expect(page.url()).toMatch(/#s=figure-8$/)
})

test('free play works by keyboard', async () => {
  const page = await open('#s=a-leader-is-lost&t=800')

  for (const name of ['Pause (Space)', 'Play (Space)']) {
    await page.keyboard.press('Space')
    await page.getByRole('button', { name }).waitFor()
  }

  const before = await heading(page)
  // Select the third member, and cut it off.
  await page.keyboard.press('3')
  await page.keyboard.press('x')
  await expect.poll(() => heading(page)).toBe('The network is cut between c and the others')

  // Undo.
  await page.keyboard.press('z')
  await expect.poll(() => heading(page)).toBe(before)
})

test("a lesson's link to the source code leads to an anchor that exists", async () => {
  const page = await open('#s=a-leader-is-lost&step=99')

  const link = await page.getByRole('link', { name: 'raft/election.ts' }).getAttribute('href')
  const sourcePage = await fetch(`${address}${link}`)

  const anchor = link?.split('#')[1]
  expect(await sourcePage.text()).toContain(`id="${anchor}"`)
})

test('several rules that are off share one banner', async () => {
  const page = await open('#s=a-leader-is-lost&t=0', phone)
  for (let i = 0; i < 3; i++) await page.locator('.rules input').nth(i).click()

  const summary = page.getByText('3 rules are off')
  await summary.waitFor()
  expect(await page.locator('.rule-off:visible').count()).toBe(0)

  await summary.click()
  expect(await page.locator('.rule-off:visible').count()).toBe(3)
})

test('switching a rule off shows the damage, and links to the line of code', async () => {
  const page = await open('#s=figure-8&t=4500')

  await page.getByLabel('Commit only entries of the current term').click()
  await expect.poll(() => page.locator('.banners').textContent()).toContain('Invariant violated: leader completeness')
  expect(await heading(page)).toBe('The committed write x\u00A0=\u00A01 is lost')

  const expression = await page.locator('.rule-off del').textContent()
  await page.goto(`${address}${await page.getByRole('link', { name: 'Source' }).getAttribute('href')}`)
  expect(await page.locator(':target').textContent()).toContain(expression)
  expect(await page.locator(':target .keyword').first().textContent()).toContain('if')
})

test('neither the last page nor “Show me” finishes a lesson', async () => {
  const page = await open('#s=a-leader-is-lost&step=99')

  await page.getByRole('link', { name: 'Try the challenge' }).click()
  await page.getByRole('button', { name: 'Show me' }).click()
  await page.getByRole('button', { name: 'See the result' }).click()
  await expect.poll(() => heading(page)).toContain('both believe that they lead')

  await page.getByRole('link', { name: '‹ Lessons' }).click()
  await page.getByText(`0 of ${lessons.length} lessons finished`).waitFor()
})

test('on a short phone, the picture is in view after “Show me”, and after a click on a move', async () => {
  const page = await open('#s=a-leader-is-lost&challenge', { ...phone, height: 664 })
  const isPictureInView = `(() => {
    const { top, bottom } = document.querySelector('.picture').getBoundingClientRect()
    return top >= 0 && bottom <= document.querySelector('footer').getBoundingClientRect().top
  })()`

  await page.getByRole('button', { name: 'Show me' }).click()
  await page.locator('.solution').waitFor()
  await expect.poll(() => page.evaluate(isPictureInView)).toBe(true)

  await page.getByRole('button', { name: 'See the result' }).click()
  await expect.poll(() => page.evaluate(isPictureInView)).toBe(true)
})

test('the moves in a challenge survive Back, Copy link and a reload, and the focus is not lost', async () => {
  const page = await open('#s=a-leader-is-lost&challenge')
  const moved = page.getByRole('heading', { name: 'a freezes' })

  await page.getByRole('button', { name: 'Freeze' }).click()
  await moved.waitFor()

  await page.getByRole('link', { name: '‹ Lessons' }).click()
  await moved.waitFor({ state: 'detached' })
  await page.goBack()
  await moved.waitFor()

  await page.getByRole('button', { name: 'Copy link' }).click()
  await page.waitForURL(/#r=/)
  await page.reload()
  await moved.waitFor()

  await page.getByRole('button', { name: 'Undo' }).press('Enter')
  await moved.waitFor({ state: 'detached' })
  expect(await page.locator(':focus').textContent()).toBe('Undo')

  await page.getByRole('button', { name: 'Show me' }).press('Enter')
  await page.locator('.challenge:focus .solution').waitFor()
})

test('a lesson that loads slowly says so, and a failure is explained on screen', async () => {
  const page = await browser.newPage()
  onTestFinished(() => page.close())
  await page.goto(address)

  // Hold back the request for the Raft code until the page says that it is loading, and then fail the request.
  await page.route(/raft-subject/, async (route) => {
    await page.getByText('Loading…').waitFor()
    await route.abort()
  })

  await page.locator('li a[href="#s=figure-8"]').click()
  const note = page.getByText('Part of the playground could not be loaded')
  await note.waitFor()
  // The note is not above the top of the screen.
  await expect.poll(async () => (await note.boundingBox())?.y).toBeGreaterThan(-1)
})

test('the manual opens, and all of its links lead to a file', async () => {
  const page = await open('')
  await page.getByRole('link', { name: 'Manual' }).click()
  await page.getByRole('heading', { name: 'Playground', exact: true }).waitFor()

  const manual = join(site, 'manual')
  for (const name of readdirSync(manual).filter((file) => file.endsWith('.html'))) {
    const html = readFileSync(join(manual, name), 'utf8')
    // The content security policy would block an inline style.
    expect(html).not.toContain(' style="')
    // Captures the path of a link, without its fragment. A link with a colon leads to another site.
    const localLink = / (?:href|src)="([^"#:]+)["#]/g
    for (const [, path = ''] of html.matchAll(localLink))
      expect(existsSync(join(manual, path)), `${name}: ${path}`).toBe(true)
  }
})

// Shared runs and replay files

test('a link from a phone shows the same run elsewhere, and the simulator replays a saved one', async () => {
  const page = await open('#s=cut-in-two&t=1250', phone)

  await page.getByRole('button', { name: 'b', exact: true }).click()
  await page.getByRole('button', { name: 'Crash', exact: true }).click()
  await expect.poll(() => heading(page)).toBe('b crashes')
  const story = await page.locator('.story').textContent()

  await page.getByRole('button', { name: 'Copy link' }).click()
  await expect.poll(() => page.url()).toContain('#r=')
  const there = await open(new URL(page.url()).hash)
  expect(await there.locator('.story').textContent()).toBe(story)

  const { plan, trace } = readArtefact(await saved(page))
  expect(simulate(raftSubject, plan).trace.hash).toBe(trace)
})

test('the simulator names the playground for a saved run with a rule off', async () => {
  using folder = temporaryFolder()
  const file = join(folder.path, 'run.json')
  writeFileSync(file, await saved(await open('#s=figure-8&run=broken&t=100')))

  expect(await runCommandInProcess(['simulate', '--artefact', file])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('only the playground can replay: npx synod play '),
  })
})

test('the browser and the command line compute the same trace for each protocol', async () => {
  const page = await open('')

  // One lesson for each protocol. A plan with `without` has rules switched off, which only the page can do.
  const lessonByProtocol = new Map<string, string>()
  for (const name of lessons) {
    const plan = planOf(name)
    if (plan !== undefined && !('without' in plan)) lessonByProtocol.set(plan.protocol, name)
  }

  for (const [protocol, name] of lessonByProtocol) {
    await page.goto(`${address}#s=${name}&t=1000`)
    // The header links to the current lesson, so this waits until the lesson has loaded.
    await page.locator(`header a[href="#s=${name}"]`).waitFor()
    const { plan, trace } = readArtefact(await saved(page))
    expect(protocolNamed(protocol).run(plan).trace.hash, name).toBe(trace)
  }
})

// The command's arguments

test.each([
  { file: 'two-liars.json', violation: 'Both values are proposed in round 1' },
  { file: 'two-registers.json', violation: 'No order of the operations explains the answers' },
])('synod play $file shows what is wrong', async ({ file, violation }) => {
  const command = synod(['play', join(web, 'testdata', file), '--no-open', '--port', '0'])
  const [, url = ''] = await command.said(/at (http:\S+)#file/)
  const page = await pages.borrow(largeScreen)

  await page.goto(`${url}#file`)
  await expect.poll(() => page.locator('h1').textContent()).toBe(violation)

  command.signal('SIGINT')
  await command.ended()
})

test('synod play opens the first lesson of a chapter, even beside a folder of that name', async () => {
  using folder = temporaryFolder()
  mkdirSync(join(folder.path, 'raft'))

  const command = synod(['play', 'raft', '--no-open', '--port', '0'], { directory: folder.path })
  onTestFinished(() => command.kill())

  const [, lesson] = await command.said(/#s=(\S+)\n/)
  expect(lesson).toBe('a-leader-is-lost')
})

test('synod play opens a lesson by its name, and suggests one for a typo', async () => {
  const command = synod(['play', 'figure-8', '--no-open', '--port', '0'])
  await command.said(/at http:\S+#s=figure-8\n/)
  command.signal('SIGINT')
  await command.ended()

  expect(await runCommandInProcess(['play', 'figure-9'])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('did you mean figure-8?'),
  })
})

test('synod play shows a run of a user’s protocol that shares its name with a built-in one', async () => {
  using folder = temporaryFolder()
  const file = join(folder.path, 'run.json')
  const module = join(web, '../../examples/paxos.ts')
  const protocol = await findProtocol(module)
  const seed = 1
  const plan = protocol.draw(seed, { nodes: 3, duration: 2000, without: 'all' })
  const artefact = { plan, violation: undefined, trace: protocol.run(plan).trace.hash }
  // A replay file may contain a recording of the run. Without one, the protocol's module is needed to show the run.
  writeArtefactFile(file, artefact)

  const command = synod(['play', file, '--protocol', module, '--no-open', '--port', '0'])
  const [, url = ''] = await command.said(/at (http:\S+#file)/)
  const page = await pages.borrow(largeScreen)

  await page.goto(url)
  await page.getByRole('rowheader', { name: 'promises' }).waitFor()
  const decision = await heading(page)
  expect(decision).toMatch(/ decides (red|green|blue)/)
  // The ring and the table show the decided value, and brackets show where a nested list ends.
  const [member, , value] = decision?.split(' ') ?? []
  expect(await page.locator(`.member[aria-label^="${member},"]`).textContent()).toContain(value)
  expect(await page.getByRole('row', { name: 'decided value' }).textContent()).toContain(value)
  expect(await page.getByRole('row', { name: 'votes' }).textContent()).toMatch(/\d+: \[\w, \w/)
  // The ring is not shrunk so much that its labels become hard to read.
  expect((await page.locator('.ring').boundingBox())?.width).toBeGreaterThan(380)
  // The page shows no note and no banner.
  expect(await page.locator('.note, .banners').allTextContents()).toEqual(['', ''])

  // If the page opens the file by itself, it lacks the module, and names the command to use.
  await page.locator('input[type=file]').setInputFiles(file)
  await expect.poll(() => page.locator('.note').textContent()).toContain('npx synod play run.json --protocol')

  command.signal('SIGINT')
  await command.ended()

  // With a recording, the page shows the same run without the module.
  writeArtefactFile(file, artefact, protocol.record?.(plan))
  const other = await open('')
  await other.locator('input[type=file]').setInputFiles(file)
  await expect.poll(() => heading(other)).toBe(decision)
  expect(await saved(other)).toBe(readFileSync(file, 'utf8'))
})

/** Returns the compressed size of everything that the page has loaded, in kilobytes. */
async function loadedKilobytes(page: Page): Promise<number> {
  const paths = await page.evaluate<string[]>(
    `performance.getEntriesByType('resource').map(({ name }) => new URL(name).pathname)`,
  )
  const files = [...new Set(['/index.html', ...paths])].map((path) => readFileSync(join(site, path)))
  return files.reduce((sum, bytes) => sum + gzipSync(bytes).length, 0) / 1000
}

test('the front page is small, and a lesson loads only its own protocol', async () => {
  const page = await open('')
  expect(await loadedKilobytes(page)).toBeLessThan(80)

  await page.goto(`${address}#s=figure-8`)
  await page.locator('.logs').waitFor()
  const files = await page.evaluate<string>(`performance.getEntriesByType('resource').map(({ name }) => name).join()`)
  // Each protocol's code is in a file that is named like `raft-subject`.
  expect(new Set(files.match(/[a-z-]+-subject/g))).toEqual(new Set(['raft-subject']))
  expect(await loadedKilobytes(page)).toBeLessThan(232)
})

test('an invalid replay file is rejected with the reason, and leaves the page unchanged', async () => {
  using folder = temporaryFolder()
  const file = join(folder.path, 'run.json')
  writeFileSync(file, '<b>no run</b>')
  const page = await open('')
  const heading = await page.locator('h1').textContent()

  await page.locator('input[type=file]').setInputFiles(file)

  await expect.poll(() => page.locator('.note').textContent()).toMatch(/^run.json cannot be replayed: not JSON/)
  expect(await page.locator('h1').textContent()).toBe(heading)
})

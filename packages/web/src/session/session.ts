import type { NodeId } from 'synod/internal/core'
import { ArtefactUnreadable, writeArtefact } from 'synod/internal/simulator'
import { plain } from '../recording/phrase.ts'
import type { SwitchedPlan } from '../recording/rule-switch.ts'
import { readLesson } from './course.ts'
import { until } from './edits.ts'
import type { Challenge } from './lesson.ts'
import { linkMax, readAddress, runLink, scenarioLink, type Address } from './link.ts'
import type { Seek } from './slices.ts'
import { Player } from './player.ts'
import { Reading } from './reading.ts'
import { beginArtefact, beginFile, beginLessonRun, type StartedRun } from './runs.ts'

/** Where a run in free play comes from. */
interface Origin {
  readonly title: string
  /** The name of the lesson, and of its variant. */
  readonly lesson?: string
  readonly variant?: string | undefined
  readonly challenge?: Challenge
}

/** The state of the page: a lesson (`reading`), free play (`player`), or, with neither, the front page. */
export class Session {
  reading: Reading | undefined
  player: Player | undefined
  origin: Origin = { title: '' }
  /** The member in the inspector, which actions apply to. */
  selected: NodeId = ''
  /** A message for the student, such as why a link cannot be opened. */
  notice = ''
  isHelpOpen = false
  /** The lesson or run that is being loaded. */
  private opening: Reading | Player | undefined
  private readonly versions: { readonly plan: SwitchedPlan; readonly at: number }[] = []
  /** Counts requests, because a later one may finish loading before an earlier one. */
  private requests = 0

  /** Shows the page that a URL fragment names. `load` fetches the run that `synod play FILE` serves. */
  async open(hash: string, load: () => Promise<string>): Promise<void> {
    const isWanted = this.newRequest()
    try {
      await this.openAddress(await readAddress(hash), load, isWanted)
    } catch (error) {
      if (!isWanted()) return
      this.clear()
      this.notice = messageOf(error)
    }
  }

  /** Opens a replay file at its end. Throws an error that says why it cannot. */
  async openArtefact(text: string, file = 'run.json'): Promise<void> {
    const isWanted = this.newRequest()
    await this.showFile(await beginFile(file, text), isWanted)
  }

  private newRequest(): () => boolean {
    const request = ++this.requests
    return () => request === this.requests
  }

  private clear(): void {
    this.reading = this.player = this.opening = undefined
    this.notice = ''
    this.versions.length = 0
  }

  private async openAddress(address: Address, load: () => Promise<string>, isWanted: () => boolean): Promise<void> {
    switch (address.type) {
      case 'course':
        return this.clear()
      case 'lesson':
        return this.showLesson(address.name, address.page, isWanted)
      case 'scenario': {
        const { name, variant, at } = address
        const lesson = await readLesson(name)
        const origin = { title: lesson.listing.title, lesson: name, variant }
        return this.showRun(await beginLessonRun(lesson, variant), at, origin, isWanted)
      }
      case 'challenge':
        return this.showChallenge(address.name, isWanted)
      case 'run':
        return this.showRun(await beginArtefact(address.run), address.at, { title: 'Shared run' }, isWanted)
      case 'file':
        return this.showFile(await beginArtefact(await load()), isWanted)
    }
  }

  private async showLesson(name: string, page: number, isWanted: () => boolean): Promise<void> {
    const reading = new Reading(name, await readLesson(name))
    this.opening = reading
    await reading.load(isWanted)
    if (!isWanted()) return
    this.clear()
    reading.turnTo(page)
    this.reading = reading
  }

  private async showChallenge(name: string, isWanted: () => boolean): Promise<void> {
    const lesson = await readLesson(name)
    const { challenge, listing } = lesson
    const started = await beginLessonRun(lesson, challenge.run)
    const { plan } = started.record
    const record = (plan && started.begin?.(until(plan, challenge.at))) ?? started.record
    await this.showRun(
      { ...started, record },
      challenge.at,
      { title: listing.title, lesson: name, challenge },
      isWanted,
    )
  }

  private async showFile(started: StartedRun, isWanted: () => boolean): Promise<void> {
    await this.showRun(started, 'end', { title: 'Replay file' }, isWanted)
    if (isWanted() && started.trace !== undefined && started.trace !== started.record.trace)
      this.notice = 'This replay differs from the recorded run. The file was edited, or written by another version.'
  }

  private async showRun(
    started: StartedRun,
    at: number | 'end',
    origin: Origin,
    isWanted: () => boolean,
  ): Promise<void> {
    const player = new Player(started)
    this.opening = player
    await (at === 'end' ? player.goToEnd() : player.goTo(at))
    if (!isWanted()) return
    this.clear()
    this.player = player
    this.origin = origin
    this.selected = started.record.members[0] ?? ''
  }

  /** Set while a run is being simulated up to the requested moment. */
  get seek(): Seek | undefined {
    return (this.opening ?? this.player)?.seek
  }

  /** Continues the run with another plan from the current moment. Does nothing if the run cannot be changed. */
  async edit(change: (player: Player, plan: SwitchedPlan) => SwitchedPlan): Promise<void> {
    const { player } = this
    const plan = player?.plan
    if (player === undefined || plan === undefined) return
    this.versions.push({ plan, at: player.at })
    await player.replay(change(player, plan), player.editTime)
  }

  async undo(): Promise<void> {
    const version = this.versions.pop()
    if (version !== undefined) await this.player?.replay(version.plan, version.at)
  }

  get canUndo(): boolean {
    return this.versions.length > 0
  }

  get isSolved(): boolean {
    const { player } = this
    const { goal, at: start = 0 } = this.origin.challenge ?? {}
    if (player === undefined || goal === undefined) return false
    const awaited = [goal].flat().map((source) => new RegExp(source))
    for (const { at, phrase } of player.record.story)
      if (at >= start && at <= player.at && awaited[0]?.test(plain(phrase)) === true) awaited.shift()
    return awaited.length === 0
  }

  /** A URL fragment that shows the same run and moment. Undefined if it would be too long. */
  async link(): Promise<string | undefined> {
    const { player } = this
    if (player === undefined) return undefined
    const { lesson, variant, challenge } = this.origin
    if (lesson !== undefined && challenge === undefined && !this.canUndo)
      return scenarioLink(lesson, player.at, variant)
    const { plan } = player.record
    const run = plan === undefined ? await player.artefact() : writeArtefact({ plan, violation: undefined, trace: '' })
    const link = await runLink(run, player.at)
    return link.length > linkMax ? undefined : link
  }

  /** The run so far as a replay file for `synod simulate --artefact` or `synod explore --artefact`. */
  async save(): Promise<string> {
    const { player } = this
    if (player === undefined) throw new Error('There is no run to save')
    return player.artefact()
  }
}

export function messageOf(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error)
  return error instanceof ArtefactUnreadable ? `This run cannot be opened: ${text}` : text
}

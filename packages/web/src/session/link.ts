// Writes and reads the playground's URL fragments:
//
//   #s=NAME&step=3         a page of a lesson
//   #s=NAME&challenge      the challenge at the end of a lesson
//   #s=NAME&run=V&t=900    free play on a lesson's run, or on its variant V, at the time t
//   #r=DATA&t=900          free play on a run whose whole replay file is in the link
//   #file                  the run that `synod play FILE` serves
//   #opened                a run that the student opened from disk
//
// Anything else leads to the front page, which shows the course.

/** The length of the longest link that the page offers, because some programs truncate longer URLs. */
export const linkMax = 8000

/** The address of a run that was opened from the student's disk. The page cannot load that file again by itself. */
export const openedLink = '#opened'

/** What a URL fragment asks for. */
export type Address =
  | { readonly type: 'course' }
  | { readonly type: 'lesson'; readonly name: string; readonly page: number }
  | { readonly type: 'challenge'; readonly name: string }
  /** Free play on a lesson's run. */
  | { readonly type: 'scenario'; readonly name: string; readonly variant: string | undefined; readonly at: number }
  /** Free play on a run that the link contains. `run` is the text of its replay file. */
  | { readonly type: 'run'; readonly run: string; readonly at: number }
  /** The run that `synod play` was given. */
  | { readonly type: 'file' }

/** `page` counts from 0, and the URL's `step` from 1. */
export function lessonLink(name: string, page = 0): string {
  return page === 0 ? `#s=${name}` : `#s=${name}&step=${page + 1}`
}

export function challengeLink(name: string): string {
  return `#s=${name}&challenge`
}

/**
 * The page that shows a protocol's source. For example, `raft/election.ts#campaign` becomes
 * `source/raft/election.ts.html#campaign`. The path is relative to `packages/synod/src/protocols`, and its anchor is
 * optional. A path may also lead out of that folder: `../replicate/x.ts` becomes `source/replicate/x.ts.html`.
 */
export function sourceLink(source: string): string {
  const path = source.replace('../', '')
  // `.html` goes before the `#`, or at the end if there is none.
  return `source/${path.replace(/#|$/, '.html$&')}`
}

/**
 * Rounds a time to 0.1 ms, to keep the link short. It rounds up, because playback pauses exactly at an event, and an
 * earlier time would not show that event.
 */
function linkTime(at: number): number {
  return Math.ceil(at * 10) / 10
}

export function scenarioLink(name: string, at: number, variant?: string): string {
  const variantField = variant === undefined ? '' : `&run=${variant}`
  return `#s=${name}${variantField}&t=${linkTime(at)}`
}

/** Encodes a whole replay file in the link, deflated and in base64url. */
export async function runLink(replayFile: string, at: number): Promise<string> {
  // Parsing and writing the file again removes its indentation.
  const text = JSON.stringify(JSON.parse(replayFile))
  const stream = new Blob([text]).stream().pipeThrough(new CompressionStream('deflate-raw'))
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer())

  const base64 = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''))
  const base64url = base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')
  return `#r=${base64url}&t=${linkTime(at)}`
}

/** Parses a URL fragment. If it cannot be opened, throws an error that tells the student why. */
export async function readAddress(hash: string): Promise<Address> {
  if (hash === openedLink) throw new Error('This page showed a replay file. Choose “Open a run” to see it again.')

  const fields = new URLSearchParams(hash.replace(/^#/, ''))
  const time = Number(fields.get('t') ?? NaN)
  const hasTime = Number.isFinite(time)
  const at = hasTime ? Math.max(0, time) : 0

  const encodedRun = fields.get('r')
  if (encodedRun !== null) return { type: 'run', run: await decodeReplayFile(encodedRun), at }

  const name = fields.get('s')
  if (name === null) return fields.has('file') ? { type: 'file' } : { type: 'course' }
  if (fields.has('challenge')) return { type: 'challenge', name }
  if (hasTime) return { type: 'scenario', name, variant: fields.get('run') ?? undefined, at }

  // Without a `step`, the page is -1. A lesson treats any page before its first as the first.
  const step = Number(fields.get('step'))
  return { type: 'lesson', name, page: Number.isInteger(step) ? step - 1 : 0 }
}

/** Reverses the encoding of `runLink`. */
async function decodeReplayFile(base64url: string): Promise<string> {
  try {
    const binary = atob(base64url.replaceAll('-', '+').replaceAll('_', '/'))
    const bytes = Uint8Array.from(binary, (character) => character.charCodeAt(0))
    const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('deflate-raw'))
    return await new Response(stream).text()
  } catch (error) {
    throw new Error('This link is incomplete or damaged. Ask for the link again.', { cause: error })
  }
}

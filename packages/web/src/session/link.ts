// Writes and reads the playground's URL fragments, such as `#s=figure-8&step=3`. `s` names a lesson, `r` holds a whole
// replay file, and `t` is a moment in the run.

/** Some programs truncate longer URLs. */
export const linkMax = 8000

/** The address of a run that was opened from the student's disk. */
export const openedLink = '#opened'

/** What a URL fragment asks for. */
export type Address =
  | { readonly type: 'course' }
  | { readonly type: 'lesson'; readonly name: string; readonly page: number }
  | { readonly type: 'challenge'; readonly name: string }
  /** Free play on a lesson's run. */
  | { readonly type: 'scenario'; readonly name: string; readonly variant: string | undefined; readonly at: number }
  /** `run`: the text of a replay file. */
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

/** The page for a path relative to `packages/synod/src/protocols`, which `#NAME` or `#L12` may follow. */
export function sourceLink(source: string): string {
  // `.html` goes before the `#`, or at the end if there is none.
  return `source/${source.replace('../', '').replace(/#|$/, '.html$&')}`
}

/** Rounds up to 0.1 ms, because playback pauses exactly at an event, and the link must include that event. */
function linkTime(at: number): number {
  return Math.ceil(at * 10) / 10
}

export function scenarioLink(name: string, at: number, variant?: string): string {
  return `#s=${name}${variant === undefined ? '' : `&run=${variant}`}&t=${linkTime(at)}`
}

/** Encodes a whole replay file in the link, deflated and in base64url. */
export async function runLink(replayFile: string, at: number): Promise<string> {
  // Parsing and writing the file again removes its indentation.
  const text = JSON.stringify(JSON.parse(replayFile))
  const stream = new Blob([text]).stream().pipeThrough(new CompressionStream('deflate-raw'))
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer())

  const base64 = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''))
  return `#r=${base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')}&t=${linkTime(at)}`
}

/** Throws an error that says what is wrong with the address. */
export async function readAddress(hash: string): Promise<Address> {
  if (hash === openedLink) throw new Error('This page showed a replay file. Choose “Open a run” to see it again.')

  const fields = new URLSearchParams(hash.replace(/^#/, ''))
  const at = Number(fields.get('t') ?? NaN)
  const name = fields.get('s')
  const run = fields.get('r')

  if (run !== null) return { type: 'run', run: await inflated(run), at: Number.isFinite(at) ? Math.max(0, at) : 0 }
  if (name === null) return fields.has('file') ? { type: 'file' } : { type: 'course' }
  if (fields.has('challenge')) return { type: 'challenge', name }
  if (Number.isFinite(at))
    return { type: 'scenario', name, variant: fields.get('run') ?? undefined, at: Math.max(0, at) }

  const step = Number(fields.get('step'))
  return { type: 'lesson', name, page: Number.isInteger(step) ? step - 1 : 0 }
}

async function inflated(base64url: string): Promise<string> {
  try {
    const binary = atob(base64url.replaceAll('-', '+').replaceAll('_', '/'))
    const bytes = Uint8Array.from(binary, (character) => character.charCodeAt(0))
    const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('deflate-raw'))
    return await new Response(stream).text()
  } catch (error) {
    throw new Error('This link is incomplete or damaged. Ask for the link again.', { cause: error })
  }
}

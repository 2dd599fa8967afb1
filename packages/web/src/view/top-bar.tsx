import type { JSX } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { lessonLink, openedLink, scenarioLink } from '../session/link.ts'
import { messageOf, type Session } from '../session/session.ts'

interface TopBarProps {
  readonly session: Session
  readonly redraw: () => void
}

/** The links to the front page and the manual, the title, and the buttons that open, save and share a run. */
export function TopBar({ session, redraw }: TopBarProps): JSX.Element {
  // `reading` is set in a lesson, and `player` in free play. `origin` says where the player's run comes from.
  const { reading, player, origin, notice } = session

  const runAndReport = async (act: () => Promise<void>): Promise<void> => {
    try {
      await act()
    } catch (error) {
      session.notice = messageOf(error)
    }
    redraw()
  }

  const open = async (input: HTMLInputElement): Promise<void> => {
    const file = input.files?.[0]
    // Otherwise choosing the same file again would do nothing.
    input.value = ''
    if (file === undefined) return

    await session.openArtefact(await file.text(), file.name)
    // No URL names this run. A fragment of its own keeps the links to all other pages working.
    history.pushState(null, '', openedLink)
  }

  const isFront = reading === undefined && player === undefined
  return (
    <header class="top">
      {isFront ? <b>Synod</b> : <a href="#">‹ Lessons</a>}
      <span class="title">
        {reading?.lesson.listing.title}
        {player !== undefined &&
          (origin.lesson === undefined ? (
            `${origin.title}: ${player.record.lens.title}`
          ) : (
            <>
              Free play: <a href={lessonLink(origin.lesson)}>{origin.title}</a>
            </>
          ))}
      </span>
      <a class="manual" href={document.querySelector<HTMLMetaElement>('meta[name=manual]')?.content}>
        Manual
      </a>
      {reading === undefined ? (
        <div class="buttons">
          <label class="button">
            Open a run
            <input
              type="file"
              accept=".json"
              onChange={({ currentTarget }) => void runAndReport(() => open(currentTarget))}
            />
          </label>
          {player !== undefined && (
            <>
              <button
                type="button"
                class="button"
                onClick={() => void runAndReport(async () => download(await session.save()))}
              >
                Save
              </button>
              <button type="button" class="button" onClick={() => void runAndReport(() => copyLink(session))}>
                Copy link
              </button>
            </>
          )}
        </div>
      ) : (
        <a class="button" href={scenarioLink(reading.name, reading.step.at, reading.step.run)}>
          Free play
        </a>
      )}
      <Notice notice={notice} />
    </header>
  )
}

/** Scrolls into view, because its cause may be far down the page. */
function Notice({ notice }: { readonly notice: string }): JSX.Element {
  const note = useRef<HTMLParagraphElement>(null)
  useEffect(() => {
    if (notice !== '') note.current?.scrollIntoView({ block: 'nearest' })
  }, [notice])
  return (
    <p ref={note} class="note" role="status">
      {notice}
    </p>
  )
}

async function copyLink(session: Session): Promise<void> {
  const link = await session.link()
  if (link === undefined) throw new Error('This run is too long for a link. Save it as a file instead.')
  // The history entry keeps the student's moves (`work`), so that they can still be undone after a reload.
  history.replaceState(session.work, '', link)

  // The clipboard is missing on plain HTTP, and the browser may deny access to it.
  const isCopied = await (navigator.clipboard as Clipboard | undefined)?.writeText(location.href).then(
    () => true,
    () => false,
  )
  session.notice = isCopied === true ? 'The link is copied.' : 'The link is in the address bar.'
}

function download(text: string): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob([text], { type: 'application/json' }))
  link.download = 'synod-run.json'
  link.click()
  URL.revokeObjectURL(link.href)
}

import type { JSX } from 'preact'
import { AlarmsView } from './alarms-view.tsx'
import type { Api } from './api.ts'
import type { Cluster } from './cluster.ts'
import { BackupsView } from './backups-view.tsx'
import { Banner } from './banner.tsx'
import { shownName } from './key-text.ts'
import { ClusterView } from './cluster-view.tsx'
import { useDrafts, type Drafts } from './keys/drafts.ts'
import { capitalized } from './format.ts'
import { healthOf, type Health } from './health.ts'
import { KeysView } from './keys/keys-view.tsx'
import { LeasesView } from './leases-view.tsx'
import { LoadView } from './load-view.tsx'
import { LogIn } from './log-in.tsx'
import { navigate, useRoute } from './navigation.ts'
import { KeyLink } from './parts.tsx'
import { hrefOf, views, type Route } from './route.ts'
import { useCluster } from './use-cluster.ts'
import { UsersView } from './users-view.tsx'

const componentByView = {
  cluster: ClusterView,
  keys: KeysView,
  leases: LeasesView,
  users: UsersView,
  alarms: AlarmsView,
  load: LoadView,
  backups: BackupsView,
}

/** The web console's root component: the tabs, the health banner, and the view that the URL selects. */
export function App({ api }: { readonly api: Api }): JSX.Element {
  // `cluster` is the member's latest report, or undefined before the first. If a later request fails, the old report
  // stays on the screen, and `problem` says what went wrong.
  const { cluster, needsLogIn = false, problem, refresh, logOut } = useCluster(api)
  const route = useRoute()
  // The user's unsaved edits are kept here at the root, so that they survive a change of tabs.
  const drafts = useDrafts(cluster)

  const clearAndLogOut = (): void => {
    if (drafts.hasInput && !confirm('Log out and discard your unsaved changes?')) return

    drafts.clear()
    // The address may name a key.
    navigate({ view: route.view }, 'replace')
    logOut()
  }

  const health = bannerHealth(cluster, problem)
  const View = componentByView[route.view]
  return (
    <>
      <header>
        <b>Synod</b>
        <strong>{cluster?.self}</strong>
        {cluster !== undefined && <Tabs cluster={cluster} route={route} />}
        {cluster?.mayWrite === false && (
          <span class="mode" title="To change keys here, start this member with --console write.">
            Read-only
          </span>
        )}
        {cluster?.user !== undefined && (
          <button type="button" class="plain" onClick={clearAndLogOut}>
            Log out <span class="user">{shownName(cluster.user)}</span>
          </button>
        )}
      </header>
      {health !== undefined && <Banner health={health} self={cluster?.self} />}
      {needsLogIn && <LogIn api={api} done={refresh} />}
      {cluster !== undefined && (
        <main class={problem === undefined ? '' : 'stale'}>
          <Unsaved drafts={drafts} route={route} />
          <View api={api} cluster={cluster} route={route} drafts={drafts} />
        </main>
      )}
    </>
  )
}

/** What the banner says. Undefined if there is nothing to report yet. */
function bannerHealth(cluster: Cluster | undefined, problem: string | undefined): Health | undefined {
  if (problem === undefined) return cluster === undefined ? undefined : healthOf(cluster)

  const stale = cluster === undefined ? '' : ' This page shows its last known state. Try another member.'
  return {
    level: 'outage',
    headline: `No connection to ${cluster?.self ?? 'this member'}`,
    advice: `${capitalized(problem)}.${stale}`,
  }
}

function Tabs({ cluster, route }: { readonly cluster: Cluster; readonly route: Route }): JSX.Element {
  const needsAttention = (view: Route['view']): boolean =>
    (view === 'alarms' && cluster.alarms.length > 0) ||
    (view === 'backups' && (cluster.backups === 'failing' || cluster.backups === 'overdue'))

  return (
    <nav>
      {views.map((view) => (
        <a href={hrefOf({ view })} aria-current={view === route.view ? 'page' : undefined}>
          {capitalized(view)}
          {needsAttention(view) && <span class="attention" role="img" aria-label="needs attention" />}
        </a>
      ))}
    </nav>
  )
}

/** Links to the unsaved changes that are not on the screen. */
function Unsaved({ drafts, route }: { readonly drafts: Drafts; readonly route: Route }): JSX.Element | null {
  // The Keys tab shows either the form for a new key, or the selected key.
  const isNewKeyShown = route.view === 'keys' && route.isNew === true
  const keyOnScreen = route.view === 'keys' && !isNewKeyShown ? route.key : undefined

  const keys = drafts.unsaved.filter((key) => key !== keyOnScreen)
  const hasNewKey = drafts.newKey !== undefined && !isNewKeyShown
  if (keys.length === 0 && !hasNewKey) return null

  return (
    <p class="unsaved" role="status">
      Unsaved changes:
      {keys.map((key) => (
        <KeyLink name={key} />
      ))}
      {hasNewKey && <a href={hrefOf({ view: 'keys', isNew: true })}>a new key</a>}
    </p>
  )
}

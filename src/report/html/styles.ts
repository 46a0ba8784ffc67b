export const styles = `
:root { color-scheme: light dark; --text: #1f2328; --dim: #59636e; --page: #fff; --panel: #f6f8fa; --line: #d1d9e0; --link: #0969da;
  --risk: #c21c28; --partial: #8a5c00; --done: #1a7f37; --hit: #fff8c5; --mono: ui-monospace, Menlo, Consolas, monospace; }
@media screen and (prefers-color-scheme: dark) {
  :root { --text: #e6edf3; --dim: #9ea7b3; --page: #0d1117; --panel: #161b22; --line: #3d444d; --link: #6cb6ff;
    --risk: #ff7b72; --partial: #e3b341; --done: #56d364; --hit: #2e2a16; }
}
* { box-sizing: border-box; }
[hidden] { display: none !important; }
:focus-visible { outline: 2px solid var(--link); outline-offset: 2px; }
body { font: 15px/1.5 system-ui, sans-serif; max-width: 76rem; margin: 0 auto; padding: 1rem 1rem 3rem; color: var(--text); background: var(--page); overflow-wrap: anywhere; }
header { display: flex; flex-wrap: wrap; align-items: baseline; justify-content: space-between; gap: 0 2rem; }
nav { display: flex; gap: 1.25rem; }
a { color: var(--link); }
h1 { font-size: 1.6rem; margin: 0; }
h2 { font-size: 1.1rem; margin: 1.5rem 0 .6rem; padding-bottom: .2rem; border-bottom: 1px solid var(--line); }
h3 { font-size: 1.1rem; margin: 0; }
h4 { margin: .8rem 0 0; }
p, ul, ol { margin: .3rem 0; }
ul, ol { padding-left: 1.3rem; }
code { font: .87em/1.5 var(--mono); }
.meta { color: var(--dim); font-size: .87rem; }
.notice { border-left: 3px solid var(--partial); background: var(--panel); padding: .3rem .7rem; font-size: .9rem; }
.notice summary { padding: 0; }
.scroll { overflow-x: auto; }
table { border-collapse: collapse; width: 100%; }
.scroll th, .scroll td { text-align: left; vertical-align: top; padding: .25rem .8rem .25rem 0; border-bottom: 1px solid var(--line); overflow-wrap: break-word; }
thead th { font-size: .8rem; color: var(--dim); }
tbody th { font-weight: 400; }
summary { cursor: pointer; padding: .4rem 0; }
#other table { font-size: .87rem; }
#other tbody th { overflow-wrap: anywhere; min-width: 16rem; }
#overview { display: grid; grid-template-columns: repeat(2, minmax(0, 1fr)); gap: 0 2.5rem; }
#overview .scroll { max-height: 18rem; margin-top: .8rem; }
#overview tr > :not(:first-child) { text-align: right; vertical-align: bottom; }
#overview thead th { vertical-align: bottom; }
button, input, select { font: inherit; color: inherit; background: var(--page); border: 1px solid var(--dim); border-radius: 6px; padding: .3rem .6rem; }
button { cursor: pointer; overflow-wrap: normal; }
.command { display: flex; align-items: center; justify-content: space-between; gap: .6rem; margin: .2rem 0 .5rem; padding: .3rem .3rem .3rem .6rem; background: var(--panel); border: 1px solid var(--line); border-radius: 6px; }
.command span { display: inline-block; }
.command button { font-size: .8rem; padding: .15rem .6rem; }
svg { display: block; width: 100%; }
svg path { fill: none; stroke: var(--dim); }
svg rect { fill: var(--panel); stroke: var(--tone); }
svg text { font: 12px var(--mono); fill: var(--text); }
svg .column { font: 600 12px system-ui, sans-serif; fill: var(--dim); }
svg .detail { font: 11px system-ui, sans-serif; fill: var(--tone); }
svg .event text { text-anchor: middle; }
svg .group rect { stroke-dasharray: 4; }
.risk, .error { --tone: var(--risk); }
.partial, .warning { --tone: var(--partial); }
.done { --tone: var(--done); }
.event, .group { --tone: var(--dim); }
form { display: flex; flex-wrap: wrap; align-items: end; gap: .5rem .8rem; }
label { display: grid; grid-template-columns: minmax(0, 1fr); flex: 1 1 8rem; font-size: .87rem; }
label.search { flex: 3 1 16rem; }
form input, form select, form button { height: 2.2rem; }
article { margin: 1rem 0; padding: .8rem 1rem; border: 1px solid var(--line); border-left: 4px solid var(--tone); border-radius: 6px; }
.badge { font-size: .78rem; color: var(--tone); border: 1px solid; border-radius: 1rem; padding: .05rem .55rem; white-space: nowrap; }
.witness { display: grid; grid-template-columns: minmax(0, 2fr) minmax(0, 3fr); gap: .5rem 1.5rem; margin-top: .7rem; }
.witness ol { list-style: none; margin: 0; padding: 0; font-size: .92rem; }
.witness li { display: flex; align-items: baseline; gap: .5rem; margin-bottom: .4rem; }
.witness li.crash { color: var(--tone); font-weight: 600; }
.witness li .meta { font-weight: 400; }
.step { display: inline-block; flex: none; min-width: 1.2rem; margin-right: 2px; border-radius: 1rem; text-align: center; font: 600 .72rem/1.2rem system-ui, sans-serif; color: var(--page); background: var(--dim); }
.step.crash { background: var(--tone); }
figure { margin: 0 0 .5rem; font: .78rem/1.6 var(--mono); background: var(--panel); border: 1px solid var(--line); border-radius: 6px; overflow: hidden; }
figcaption { padding: .2rem .6rem; color: var(--dim); border-bottom: 1px solid var(--line); }
figure td { padding: 0 .3rem; vertical-align: top; white-space: nowrap; text-align: right; color: var(--dim); }
figure td:last-child { width: 100%; text-align: left; white-space: pre-wrap; tab-size: 2; color: var(--text); }
.hit { background: var(--hit); }
.gap { border-top: 1px dashed var(--dim); }
dt { margin-top: .6rem; font-weight: 600; }
dd { margin-left: 1rem; font-size: .9rem; }
dd span { color: var(--tone); white-space: nowrap; }
@media (width > 56rem) { dl { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); } }
@media (width <= 56rem) {
  svg { display: none; }
  #overview, .witness { grid-template-columns: minmax(0, 1fr); }
  article { padding: .6rem; }
  .scroll th, .scroll td { padding-right: .4rem; }
}
@media print { form, nav, .command button { display: none; } article { break-inside: avoid; } }
`;

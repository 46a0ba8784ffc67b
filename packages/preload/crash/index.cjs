// `outboxify crash` loads this into each Node process that it starts, through NODE_OPTIONS. No project has a copy of it.
'use strict';
const { existsSync } = require('fs');
const { die, folder, launch, report } = require('./report.cjs');

/** A process can leave its group, where the tool's signal does not reach it. The tool removes this file instead. */
function endWithLaunch() {
  const check = () => existsSync(`${folder}/launch-${launch}`) || die();
  check();
  setInterval(check, 50).unref();
}

if (folder !== undefined) {
  endWithLaunch();
  require('./units.cjs').watchScopes();
  require('./network.cjs').watchNetwork();
  require('./libraries.cjs').watchLibraries();
  report({ type: 'run' });
}

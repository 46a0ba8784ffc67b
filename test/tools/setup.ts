import { installTestTools } from '../../scripts/test-tools.mjs';

export default installTestTools;

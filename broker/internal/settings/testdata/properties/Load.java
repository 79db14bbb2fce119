import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Properties;
import java.util.Random;
import java.util.TreeMap;

/** Prints what java.util.Properties makes of generated files: the file, then names and values, all in base64; "refused" where it throws. */
class Load {
    static final String[] PIECES = {
        "a", "b", "node.id", "u", "n", "t", "é", "#", "!", "=", "=", ":", " ", " ", "\t", "\f", "\n", "\n", "\r\n", "\r\n", "\r", "\n\n",
        "\\", "\\", "\\", "\\\n", "\\\r\n", "\\u00e9", "\\ud83d\\ude00", "\\u12", "${x}", "😀"};

    public static void main(String[] args) {
        Random random = new Random(1);
        for (int i = 0; i < Integer.parseInt(args[0]); i++) {
            StringBuilder file = new StringBuilder();
            for (int left = 1 + random.nextInt(14); left > 0; left--) {
                file.append(PIECES[random.nextInt(PIECES.length)]);
            }
            System.out.println(base64(file.toString()) + " " + load(file.toString()));
        }
    }

    static String load(String file) {
        Properties properties = new Properties();
        try {
            properties.load(new StringReader(file));
        } catch (Exception e) {
            return "refused";
        }
        StringBuilder pairs = new StringBuilder();
        new TreeMap<>(properties).forEach((name, value) -> pairs.append(base64((String) name)).append(':').append(base64((String) value)).append(','));
        return pairs.toString();
    }

    static String base64(String text) {
        String whole = text.replaceAll("[\\ud800-\\udfff]", "\ufffd"); // halves of characters have no UTF-8
        return Base64.getEncoder().encodeToString(whole.getBytes(StandardCharsets.UTF_8));
    }
}

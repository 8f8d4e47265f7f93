import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import java.util.*;

// Writes random files and what java.util.Properties reads from them, in hex:
//   java PropertiesGolden.java > properties.golden
public class PropertiesGolden {
    static final String[] PARTS = {"a", "b", "n", "t", "=", ":", " ", "\t", "\f", "#", "!", "\\", "\\", "\\\\",
        "\n", "\r", "\r\n", "\\\n", "\\\r\n", "\\u00e9", "\\ud83d\\ude00", "a=b\n"};

    static String hex(String s) {
        return HexFormat.of().formatHex(s.getBytes(StandardCharsets.UTF_8));
    }

    public static void main(String[] args) throws Exception {
        Random random = new Random(1);
        for (int i = 0; i < 800; i++) {
            StringBuilder text = new StringBuilder();
            for (int n = 1 + random.nextInt(12); n > 0; n--) text.append(PARTS[random.nextInt(PARTS.length)]);
            if (i % 100 == 0) text.append("\\u12");
            StringBuilder line = new StringBuilder(hex(text.toString()));
            try {
                Properties p = new Properties();
                p.load(new ByteArrayInputStream(text.toString().getBytes(StandardCharsets.ISO_8859_1)));
                for (String k : new TreeSet<>(p.stringPropertyNames())) line.append(" " + hex(k) + "=" + hex(p.getProperty(k)));
                // Half a surrogate pair has no UTF-8 form.
                if (!StandardCharsets.UTF_8.newEncoder().canEncode(p.toString())) continue;
            } catch (IllegalArgumentException e) {
                line.append(" malformed");
            }
            System.out.println(line);
        }
    }
}
